// One node: its state at the moment, its timeline, its jobs and its changes of state.

import { get } from "../api.js";
import { NONE, count, dateTime, memory } from "../format.js";
import { TimelineChart } from "../timeline/chart.js";
import { nodeButtons } from "../ui/actions.js";
import { stateChangesCard } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { gpuUse, gpuUseColumn } from "../ui/gpu_use.js";
import { jobLink } from "../ui/links.js";
import { badge, card, clipped, emptyState, facts, heading, table } from "../ui/parts.js";

const JOBS_MAX = 25;

/** @param {ChartReply} past @param {number} momentUsec @param {Job[]} running */
function jobsCard(past, momentUsec, running) {
  const useOf = new Map(running.map((job) => [job.job_id, job.gpu_use]));
  const runs = past.spans.flatMap((span) => (span.job && span.from_usec <= momentUsec ? [{ ...span, job: span.job }] : []))
    .map((run) => ({ ...run, gpu_use: run.to_usec === null ? useOf.get(run.job.job_id) : undefined }))
    .sort((a, b) => b.from_usec - a.from_usec);
  const hasEnded = (/** @type {Span} */ run) => run.to_usec !== null && run.to_usec <= momentUsec;
  if (!runs.length) return card("Jobs", emptyState(past.aggregated ? "Too many to list: zoom in" : "None in the period above"));
  return card(runs.length > JOBS_MAX ? `The latest ${JOBS_MAX} of ${count(runs.length)} jobs` : "Jobs", table([
    { label: "Job", cell: ({ job }) => jobLink(job.job_id, job.id) },
    { label: "Name", cell: ({ job }) => clipped(job.name) },
    { label: "User", cell: ({ job }) => job.user },
    { label: "State", cell: (run) => badge(hasEnded(run) ? run.job.state : "RUNNING") },
    { label: "CPUs", cell: ({ job }) => job.cpus, kind: "number" },
    { label: "GPU indexes", cell: ({ job }) => job.gpu_indexes.join(", ") || NONE },
    ...gpuUseColumn(runs),
    { label: "Started", cell: (run) => dateTime(run.from_usec) },
    { label: "Ended", cell: (run) => (hasEnded(run) ? dateTime(run.to_usec) : NONE) },
  ], runs.slice(0, JOBS_MAX)));
}

/** @param {string} name @returns {View} */
export function nodeView(name) {
  const chart = new TimelineChart();
  const summary = h("div", { class: "view" }, heading(`Node ${name}`));
  const lists = h("div", { class: "view" });
  return {
    title: `Node ${name}`,
    element: h("div", { class: "view" }, summary, chart.element, lists),
    async load(moment, params) {
      /** @type {NodeReply} */
      const reply = await get(`node/${encodeURIComponent(name)}`, { at: moment.at, fold: "true" });
      const { past } = await chart.load(moment, params, { nodes: name });
      const { node } = reply;
      /** @type {Job[]} */
      const running = moment.at || !node.gpus ? [] : (await get("queue", { node: name, state: "running" })).jobs;
      update(summary, h("div", { class: "title-row" }, heading([`Node ${node.name} `, badge(node.state)]), nodeButtons(node)), card("Summary", facts([
        ["Reason", node.reason],
        ["Suspect", node.suspect],
        ["Free GPUs", node.gpus > 0 && `${count(node.gpus_free)} of ${count(node.gpus)}`],
        ["Use of the allocated GPUs", node.gpu_use && gpuUse(node.gpu_use)],
        ["CPUs allocated", `${count(node.cpus_allocated)} of ${count(node.cpus)}`],
        ["Memory allocated", `${memory(node.memory_allocated_mib)} of ${memory(node.memory_mib)}`],
        ["Devices", node.gres],
        ["Devices allocated", node.gres && node.gres_used],
      ])));
      update(lists, stateChangesCard(reply, null), jobsCard(past, moment.usec, running));
    },
  };
}
