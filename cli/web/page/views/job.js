// One job: what it asks for, why it waits or waited, and what happened to it.

import { linkTo } from "../address.js";
import { get, getWithLeader } from "../api.js";
import { SECOND, dateTime, duration, exitStatus, memory, plural } from "../format.js";
import { familyOf, isService } from "../names.js";
import { OutputPanel } from "../output/panel.js";
import { mayReadScript, me } from "../rights.js";
import { actionButtons } from "../ui/actions.js";
import { stateChangesCard } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { gpuUse } from "../ui/gpu_use.js";
import { DEADLINE_CAUSES, checkpointAge, connectCommands } from "../ui/job_cells.js";
import { entryLink, jobLink, nodesLink } from "../ui/links.js";
import { badge, card, command, facts, heading, IDLE_GPU_MARKS, nameSearchHint } from "../ui/parts.js";
import { Suspects, jobSuspicions } from "../ui/suspects.js";
import { TraceCard } from "../ui/trace.js";
import { endedReplicasCard, loadEndedReplicas, replicasCard } from "./job_replicas.js";
import { gpuCard, runsCard, stepsCard } from "./job_runs.js";
import { obstaclesCard, phasesNotice, stoppedNotice, waitCard } from "./job_wait.js";

/** A slow explanation is asked for less often, so that it keeps a controller busy a fifth of the time at most. */
const IDLE_FACTOR = 4;

/** @param {JobReply} reply */
function endsBy({ deadline, meta }) {
  if (!deadline) return null;
  const left = deadline.usec - meta.as_of.now_usec;
  return [dateTime(deadline.usec), h("div", { class: "muted" }, left > 0 && `in ${duration(left)}, `, DEADLINE_CAUSES[deadline.cause])];
}

/** @param {JobReply} reply */
function notices({ job, deadline }) {
  const isLeaving = deadline && (deadline.cause === "reclaim" || deadline.cause === "preemption");
  const use = job.gpu_use;
  return [
    deadline && isLeaving && h("p", { id: "leaving", class: "notice bad" }, `It must end by ${dateTime(deadline.usec)}, ${DEADLINE_CAUSES[deadline.cause]}.`),
    job.borrowing && !isLeaving && h("p", { id: "borrowing", class: "notice warn" },
      "It is borrowing, so it can be ended early for a job that needs its own account's home nodes."),
    job.idle_gpus && h("p", { id: "idle-mark", class: "notice warn" }, IDLE_GPU_MARKS[job.idle_gpus]),
    use && use.idle > 0 && h("p", { id: "idle", class: "notice warn" },
      `${use.idle} of its ${plural(job.gpus, "GPU")} ${use.idle === 1 ? "has" : "have"} been idle for ${duration(use.idle_sec * SECOND)}.`),
  ];
}

/** @param {WhyReply} why */
function decision({ started_by: event, job }) {
  const label = event && `${job.backfilled ? "Backfill in cycle" : "Scheduling cycle"} ${event.cycle || ""}`;
  return event && label && h("span", { id: "decision" }, entryLink(event.pos, event.time_usec, label, job.job_id));
}

/** @param {WhyReply} why */
function allRuns({ runs }) {
  const seconds = runs.reduce((sum, run) => sum + run.elapsed_sec, 0);
  return `${duration(seconds * SECOND)} in ${plural(runs.length, "run")}`;
}

/**
 * Without a reported checkpoint, it is unknown what a job has saved.
 * @param {WhyReply} why
 */
function lostWork({ runs }) {
  const seconds = runs.reduce((sum, run) => sum + run.lost_sec, 0);
  return runs.some((run) => run.checkpoint_sec !== null) && seconds > 0 && duration(seconds * SECOND);
}

/** @param {JobReply} reply @param {WhyReply | null} why */
function summaryCard(reply, why) {
  const { job, qos, memory_mib: mib } = reply;
  const size = [plural(job.node_count, "node"), plural(job.cpus, "CPU"), job.gpus && plural(job.gpus, "GPU"), mib && memory(mib)];
  const wasRequeued = why && why.runs.length > (job.start_usec ? 1 : 0);
  return card("Summary", facts([
    ["User", job.user],
    ["Account", job.account],
    ["Partition", job.partition],
    ["QOS", qos],
    ["Size", size.filter(Boolean).join(", ")],
    ["Time limit", job.limit_sec ? duration(job.limit_sec * SECOND) : "None"],
    ["Submitted", dateTime(job.submit_usec)],
    ["Expected start", why && why.expected_start_usec && `${dateTime(why.expected_start_usec)}${why.estimated ? " (rough)" : ""}`],
    ["Likely start", why && why.likely_start_usec && `${dateTime(why.likely_start_usec)}, by past run times`],
    ["Planned nodes", why && why.expected_nodes && nodesLink(why.expected_nodes)],
    ["Started", job.start_usec && dateTime(job.start_usec)],
    ["Ends by", endsBy(reply)],
    ["Last checkpoint", checkpointAge(job)],
    ["Replica of", job.service && !isService(job) && jobLink(job.service, `Service ${job.service}`)],
    ["Task of", job.id.includes("_") && h("a", { id: "array", href: linkTo(`/array/${familyOf(job)}`) }, `Array ${familyOf(job)}`)],
    ["GPU use", job.gpu_use && gpuUse(job.gpu_use)],
    ["Started by", reply.imported ? "Slurm; the record is imported" : why && decision(why)],
    ["Nodes", job.nodes && nodesLink(job.nodes)],
    ["Ran", wasRequeued ? allRuns(why) : job.start_usec && duration(job.elapsed_sec * SECOND)],
    ["Lost work", why && lostWork(why)],
    ["Ended", job.end_usec && dateTime(job.end_usec)],
    ["Ended with", job.start_usec && job.end_usec && exitStatus(reply)],
    ["Last failure", why && why.last_failure],
  ]));
}

/** @param {Job} job */
function connectCard(job) {
  const commands = connectCommands(job);
  return commands.length > 0 && h("div", { id: "connect" }, card("Connect", facts(commands.map(([purpose, text]) => [purpose, command(text)]))));
}

/** @param {RunReply} files @param {ScriptReply | Error | null} source */
const filesCard = ({ stdout, stderr }, source) => (stdout || source) && h("div", { id: "files" }, card(source ? "Files and script" : "Files",
  facts([["Standard output", stdout], ["Standard error", stderr !== stdout && stderr]]),
  source instanceof Error ? h("p", { class: "muted" }, `The script is not available. ${source.message}`) : source && [
    h("pre", { class: "script", tabindex: 0 }, source.script),
    source.truncated && h("p", { class: "muted" }, "Only the beginning is shown. sacct --batch-script prints all of it."),
  ]));

/**
 * A job that was imported from Slurm is the same at every moment.
 * @param {string} id @param {string | null} at @returns {Promise<JobReply>}
 */
const loadJob = (id, at) => get(`job/${encodeURIComponent(id)}`, { at, fold: "true" }).catch(async (error) => {
  /** @type {JobReply | null} */
  const reply = at && !error.isTransient ? await get(`job/${encodeURIComponent(id)}`).catch(() => null) : null;
  return reply && reply.imported ? reply : Promise.reject(error);
});

/**
 * Falls back to the latest run.
 * @param {JobReply} reply @param {string | null} at @param {number | null} run @returns {Promise<RunReply>}
 */
const loadRun = (reply, at, run) => get(`run/${reply.job.job_id}`, { at: reply.imported ? null : at, run })
  .catch((error) => (run && !error.isTransient ? loadRun(reply, at, null) : Promise.reject(error)));

/** Loads `why` beside the rest of the page, which does not wait for it. */
class Explanation {
  /** @param {string} id @param {() => void} redraw */
  constructor(id, redraw) {
    this.id = id;
    this.redraw = redraw;
    /** @type {string | null} */
    this.at = null;
    /** @type {WhyReply | null} */
    this.reply = null;
    /** @type {Error | null} */
    this.error = null;
    this.isLoading = false;
    this.nextMsec = 0;
  }

  /** @param {string | null} at */
  async refresh(at) {
    if (at !== this.at) Object.assign(this, { at, reply: null, error: null, nextMsec: 0 });
    const began = performance.now();
    if (this.isLoading || began < this.nextMsec) return;
    this.isLoading = true;
    const result = await get(`why/${encodeURIComponent(this.id)}`, { at, quick: "true" }).catch((error) => error);
    this.isLoading = false;
    if (at !== this.at) {
      this.refresh(this.at);
      return;
    }
    this.nextMsec = performance.now() + IDLE_FACTOR * (performance.now() - began);
    this.error = result instanceof Error ? result : null;
    if (!this.error) this.reply = result;
    this.redraw();
  }

  /** @param {Job} job */
  placeholder(job) {
    if (this.error) return h("p", { class: "notice warn" }, `The explanation is not available: ${this.error.message}`);
    return !this.reply && job.waiting && card("Why it does not start", h("p", { class: "muted" }, "Asking the scheduler…"));
  }
}

/**
 * Loads a job's script beside the rest of the page, because a cluster without a leader does not give it out.
 * A script never changes, so it is loaded once.
 */
class Script {
  /** @param {() => void} redraw */
  constructor(redraw) {
    this.redraw = redraw;
    this.key = "";
    /** @type {ScriptReply | Error | null} */
    this.source = null;
    this.isDue = false;
  }

  /** @param {Job} job @param {string | null} at */
  async refresh(job, at) {
    const key = `${job.job_id} ${job.submit_usec}`;
    if (key !== this.key) Object.assign(this, { key, source: null, isDue: true });
    if (!this.isDue) return;
    this.isDue = false;
    const source = await getWithLeader(`script/${job.job_id}`, { at }).catch((error) => error);
    if (key !== this.key) return;
    this.source = source;
    this.isDue = Boolean(source.isTransient);
    this.redraw();
  }
}

/** @param {Job} job @param {RunReply} details @param {number | null} run @param {boolean} isPast @returns {OutputTarget | null} */
function outputTarget(job, { stdout, stderr, run: shown }, run, isPast) {
  if (job.user !== me.user || !stdout || !shown) return null;
  const hasEnded = job.end_usec !== null && job.state !== "COMPLETING";
  return { job: job.job_id, run: isPast || run === shown.number ? shown.number : null, hasStderr: stderr !== stdout, hasEnded, isPast };
}

/** @param {string} id as the commands take it, such as 12 or 12_3 @returns {View} */
export function jobView(id) {
  const above = h("div", { class: "view" }, heading(`Job ${id}`));
  const below = h("div", { class: "view" });
  const output = new OutputPanel();
  const trace = new TraceCard(false);
  let draw = () => {};
  const script = new Script(() => draw());
  const explanation = new Explanation(id, () => draw());
  const suspects = new Suspects(() => draw());
  return {
    title: `Job ${id}`,
    element: h("div", { class: "view" }, above, trace.element, output.element, below),
    async load(moment, params) {
      const { at, usec } = moment;
      const run = Number(params.get("run")) || null;
      const address = location.hash;
      const reply = await loadJob(id, at);
      const { job } = reply;
      if (job.id.startsWith(`${id}_`)) {
        if (location.hash === address) location.replace(linkTo(`/array/${id}`, { searched: params.get("searched") }));
        return;
      }
      if (job.id.includes("_[") && id.includes("_")) job.id = id; // Pending tasks share a record, and this page is about one.
      if (!reply.imported) explanation.refresh(at);
      const details = await loadRun(reply, at, run);
      const hasFailed = job.restarts > 0 || ["FAILED", "NODE_FAIL", "BOOT_FAIL"].includes(job.state);
      if (hasFailed) suspects.refresh(moment);
      /** @type {Job[] | null} */
      const replicas = isService(job) && !job.end_usec ? (await get("queue", { at, job: job.job_id, sort: "id", limit: 1000 })).jobs : null;
      const ended = isService(job) ? await loadEndedReplicas(job, moment, params) : null;
      const showsScript = details.has_script && mayReadScript(job);
      if (showsScript) script.refresh(job, at);
      draw = () => {
        const why = explanation.reply;
        update(above,
          h("div", { class: "title-row" },
            heading([`${isService(job) ? "Service" : "Job"} ${job.id} `,
              h("span", { id: "job-name", class: "light" }, job.name), " ", !replicas && badge(job.state)]),
            actionButtons(job)),
          nameSearchHint(id, params),
          notices(reply),
          hasFailed && details.run && jobSuspicions(suspects.list, job, details.run),
          replicas && replicasCard(job, replicas, why),
          ended && endedReplicasCard(ended),
          !reply.imported && !replicas && explanation.placeholder(job),
          why && [stoppedNotice(why), phasesNotice(why), job.waiting && !replicas && obstaclesCard(why), runsCard(why, details.run)],
          summaryCard(reply, why),
          connectCard(job));
        update(below,
          details.run && [gpuCard(details.run, params), stepsCard(details.run, usec)],
          filesCard(details, showsScript ? script.source : null),
          why && !isService(job) && waitCard(why),
          !reply.imported && stateChangesCard(reply, job.job_id));
      };
      draw();
      const version = `${job.state} ${job.start_usec} ${reply.deadline && reply.deadline.cause}`;
      trace.show(details.run && !reply.imported ? { path: `trace/${job.job_id}`, params: { at }, version } : null);
      output.show(reply.imported ? null : outputTarget(job, details, run, at !== null));
    },
  };
}
