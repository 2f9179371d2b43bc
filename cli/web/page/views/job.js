// One job: what it asks for, why it waits or waited, and what happened to it.

import { get } from "../api.js";
import { SECOND, dateTime, duration, memory, plural } from "../format.js";
import { stateChangesCard } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { entryLink, nodesLink } from "../ui/links.js";
import { badge, card, facts, heading } from "../ui/parts.js";
import { obstaclesCard, waitCard } from "./job_wait.js";

/** @param {WhyReply} why */
function decision({ started_by: event, job }) {
  const label = event && `${job.backfilled ? "Backfill in cycle" : "Scheduling cycle"} ${event.cycle || ""}`;
  return event && label && h("span", { id: "decision" }, entryLink(event.pos, event.time_usec, label, job.job_id));
}

/** @param {JobReply} reply @param {WhyReply | null} why */
function summaryCard({ job, qos, memory_mib: mib, exit_code: exitCode }, why) {
  const size = [plural(job.node_count, "node"), plural(job.cpus, "CPU"), job.gpus && plural(job.gpus, "GPU"), mib && memory(mib)];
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
    ["Ran", job.start_usec && duration(job.elapsed_sec * SECOND)],
    ["Ended", job.end_usec && `${dateTime(job.end_usec)}, exit code ${exitCode}`],
    ["Last failure", why && why.last_failure],
  ]));
}

/**
 * A job that was imported from Slurm has no explanation, and is the same at every moment.
 * @param {string} id @param {string | null} at @returns {Promise<{reply: JobReply, why: WhyReply | null}>}
 */
async function loadJob(id, at) {
  /** @type {WhyReply | Error} */
  const why = await get(`why/${encodeURIComponent(id)}`, { at }).catch((error) => error);
  if (!(why instanceof Error)) return { reply: await get(`job/${why.job.job_id}`, { at }), why };
  /** @type {JobReply | null} */
  const reply = await get(`job/${encodeURIComponent(id)}`).catch(() => null);
  if (reply && reply.imported) return { reply, why: null };
  throw why;
}

/** @param {string} id as the commands take it, such as 12 or 12_3 @returns {View} */
export function jobView(id) {
  const element = h("div", { class: "view" }, heading(`Job ${id}`));
  return {
    title: `Job ${id}`,
    element,
    async load({ at }) {
      const { reply, why } = await loadJob(id, at);
      update(element,
        heading([`Job ${reply.job.id} `, h("span", { id: "job-name", class: "light" }, reply.job.name), " ", badge(reply.job.state)]),
        summaryCard(reply, why), why && obstaclesCard(why), why && waitCard(why), why && stateChangesCard(reply, reply.job.job_id));
    },
  };
}
