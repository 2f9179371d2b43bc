// One job: what it asks for, why it waits or waited, and what happened to it.

import { get } from "../api.js";
import { SECOND, dateTime, duration, exitStatus, memory, plural } from "../format.js";
import { mayReadScript } from "../rights.js";
import { actionButtons } from "../ui/actions.js";
import { stateChangesCard } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { entryLink, nodesLink } from "../ui/links.js";
import { badge, card, facts, heading } from "../ui/parts.js";
import { gpuCard, runsCard, stepsCard } from "./job_runs.js";
import { obstaclesCard, stoppedNotice, waitCard } from "./job_wait.js";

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
    ["Planned start", why && why.expected_start_usec && dateTime(why.expected_start_usec)],
    ["Planned nodes", why && why.expected_nodes && nodesLink(why.expected_nodes)],
    ["Started", job.start_usec && dateTime(job.start_usec)],
    ["Started by", why ? decision(why) : "Slurm; the record is imported"],
    ["Nodes", job.nodes && nodesLink(job.nodes)],
    ["Ran", wasRequeued ? allRuns(why) : job.start_usec && duration(job.elapsed_sec * SECOND)],
    ["Lost work", why && lostWork(why)],
    ["Ended", job.end_usec && dateTime(job.end_usec)],
    ["Ended with", job.start_usec && job.end_usec && exitStatus(reply)],
    ["Last failure", why && why.last_failure],
  ]));
}

/** @param {RunReply} files @param {ScriptReply | Error | null} source */
const filesCard = ({ stdout, stderr }, source) => (stdout || source) && h("div", { id: "files" }, card(source ? "Output and script" : "Output",
  facts([["Standard output", stdout], ["Standard error", stderr !== stdout && stderr]]),
  source instanceof Error ? h("p", { class: "muted" }, `The script is not available: ${source.message}`) : source && [
    h("pre", { class: "script", tabindex: 0 }, source.script),
    source.truncated && h("p", { class: "muted" }, "Only the beginning is shown. sacct --batch-script prints all of it."),
  ]));

/**
 * A job that was imported from Slurm has no explanation, and is the same at every moment.
 * @param {string} id @param {string | null} at @returns {Promise<{reply: JobReply, why: WhyReply | null}>}
 */
async function loadJob(id, at) {
  /** @type {WhyReply | Error} */
  const why = await get(`why/${encodeURIComponent(id)}`, { at }).catch((error) => error);
  if (!(why instanceof Error)) return { reply: await get(`job/${why.job.job_id}`, { at, fold: "true" }), why };
  /** @type {JobReply | null} */
  const reply = await get(`job/${encodeURIComponent(id)}`).catch(() => null);
  if (reply && reply.imported) return { reply, why: null };
  throw why;
}

/** @param {string} id as the commands take it, such as 12 or 12_3 @returns {View} */
export function jobView(id) {
  const element = h("div", { class: "view" }, heading(`Job ${id}`));
  /** @type {Map<string, ScriptReply | Error>} A script never changes, so it is loaded once. */
  const scripts = new Map();
  return {
    title: `Job ${id}`,
    element,
    async load({ at, usec }, params) {
      const { reply, why } = await loadJob(id, at);
      const { job } = reply;
      const chosen = Number(params.get("run"));
      /** @type {RunReply} */
      const details = await get(`run/${job.job_id}`, { at: why && at, run: why && why.runs.some(({ run }) => run === chosen) ? chosen : null });
      const key = `${job.job_id} ${job.submit_usec}`;
      if (details.has_script && mayReadScript(job) && !scripts.has(key)) {
        scripts.set(key, await get(`script/${job.job_id}`, { at }).catch((error) => (error.isTransient ? Promise.reject(error) : error)));
      }
      update(element,
        h("div", { class: "title-row" },
          heading([`Job ${job.id} `, h("span", { id: "job-name", class: "light" }, job.name), " ", badge(job.state)]), actionButtons(job)),
        why && [stoppedNotice(why), runsCard(why, details.run), obstaclesCard(why)],
        summaryCard(reply, why),
        details.run && [gpuCard(details.run, params), stepsCard(details.run, usec)],
        filesCard(details, scripts.get(key) || null),
        why && [waitCard(why), stateChangesCard(reply, job.job_id)]);
    },
  };
}
