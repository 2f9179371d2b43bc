// The trace of a scheduling decision: why this job, these nodes and these victims.

import { get } from "../api.js";
import { dateTime, plural } from "../format.js";
import { h, update } from "./dom.js";
import { entryLink, jobLink, nodesLink } from "./links.js";

/** @type {["order" | "placement" | "gpus" | "victims", string][]} */
const SECTIONS = [["order", "Why this job"], ["placement", "Why these nodes"], ["gpus", "Why these GPUs"], ["victims", "Why these victims"]];
const TIME_IN_TEXT = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d/;

/** @param {TraceJob} job */
const linkedJob = (job) => jobLink(job.job_id, job.id);

/** @param {TraceFact} fact */
function subject({ nodes, node_count: nodeCount, jobs, job_count: jobCount }) {
  if (nodeCount) return nodes ? nodesLink(nodes) : plural(nodeCount, "node");
  if (!jobs.length) return jobCount > 0 && plural(jobCount, "other job");
  if (jobCount === 1) return ["Job ", linkedJob(jobs[0]), ` of ${jobs[0].user}`];
  return ["Jobs ", jobs.map((job, i) => [i > 0 && ", ", linkedJob(job)]), jobCount > jobs.length && ` and ${jobCount - jobs.length} more`];
}

/** @param {TraceFact} fact */
function factItem(fact) {
  const about = subject(fact);
  // The text has the server's time zone, and the page has the viewer's.
  const text = fact.time_usec ? fact.text.replace(TIME_IN_TEXT, dateTime(fact.time_usec)) : fact.text;
  return h("li", { "data-cause": fact.cause }, about && h("span", {}, about), h("span", {}, text));
}

/** @param {TracedAction} action */
function actionBlock(action) {
  const { job, starts, nodes } = action;
  const verb = starts ? "starts on" : "preempts to get";
  return h("div", { class: "trace" },
    h("h3", {}, job ? ["Job ", linkedJob(job), ` of ${job.user} ${verb} `, nodesLink(nodes)] : "Another user's job preempts"),
    SECTIONS.map(([key, title]) => action[key].length > 0 && [h("h4", { class: "muted" }, title), h("ul", {}, action[key].map(factItem))]));
}

/** @param {DecisionTrace} trace */
const decisionBlock = ({ position, time_usec: usec, status, text, actions, omitted_actions: omitted }) => [
  h("p", { class: status === "different" ? "notice bad" : "muted" }, "Decision ", entryLink(position, usec), ` of ${dateTime(usec)}: ${text}.`),
  actions.map(actionBlock),
  omitted > 0 && h("p", { class: "muted" }, `${omitted} more not shown. The page of each job has its own trace.`),
];

/** A replay is costly and never changes, so it is loaded once, when the card is open. */
export class TraceCard {
  /** @param {boolean} isOpen */
  constructor(isOpen) {
    this.content = h("div", { class: "traces" });
    this.element = h("details", { id: "trace", class: "card", open: isOpen, hidden: true }, h("summary", {}, "Why the scheduler decided this"), this.content);
    this.element.addEventListener("toggle", () => this.load());
    /** @type {{path: string, params: Params, version?: string} | null} */
    this.request = null;
    this.loaded = "";
  }

  /** @param {TraceCard["request"]} request null hides the card, and another version loads it again */
  show(request) {
    this.request = request;
    this.element.hidden = !request;
    this.load();
  }

  async load() {
    const key = JSON.stringify(this.request);
    if (!this.request || key === this.loaded || !this.element.hasAttribute("open")) return;
    this.loaded = key;
    update(this.content, h("p", { class: "muted" }, "Replaying the decision…"));
    /** @type {TraceReply | Error} */
    const reply = await get(this.request.path, this.request.params).catch((error) => error);
    if (key !== this.loaded) return;
    if (reply instanceof Error) {
      this.element.addEventListener("toggle", () => { this.loaded = ""; }, { once: true });
      update(this.content, h("p", { class: "notice warn" }, `The trace is not available: ${reply.message}`));
      return;
    }
    update(this.content, reply.decisions.map(decisionBlock));
  }
}
