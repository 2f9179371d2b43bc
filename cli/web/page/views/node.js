// One node: its state at the moment, its timeline, its GPUs, its jobs and its changes of state.

import { get } from "../api.js";
import { NONE, count, dateTime, memory } from "../format.js";
import { gpuStateText, gpusOf } from "../gpus.js";
import { TimelineChart } from "../timeline/chart.js";
import { gpuButton, nodeButtons } from "../ui/actions.js";
import { stateChangesCard } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { gpuUse, gpuUseColumn } from "../ui/gpu_use.js";
import { jobLink } from "../ui/links.js";
import { badge, card, clipped, emptyState, facts, heading, nodeBadge, table } from "../ui/parts.js";
import { Suspects, suspectNotice } from "../ui/suspects.js";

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

/** @param {Gpu} gpu */
const gpuRemarks = ({ fault, drain }) => [fault, drain && `${drain.reason} (${drain.user}, ${dateTime(drain.usec)})`].filter(Boolean).join("; ");

/** @param {NodeReply["node"]} node @param {Suspect[]} suspects those of this node */
const gpusCard = (node, suspects) => node.gpus > 0 && h("div", { id: "node-gpus" }, card("GPUs", table([
  { label: "GPU", cell: (gpu) => String(gpu.index) },
  { label: "State", cell: (gpu) => [badge(gpuStateText(gpu)), suspects.some(({ gpus }) => gpus.includes(gpu.index)) && [" ", badge("suspect")]] },
  { label: "Reason", cell: gpuRemarks, kind: "wide" },
  { label: "", cell: (gpu) => gpuButton(node.name, [gpu.index], gpu.drain ? "Resume" : "Drain") },
], gpusOf(node))));

/** @param {string} name @returns {View} */
export function nodeView(name) {
  const chart = new TimelineChart();
  const title = h("div", { class: "title-row" }, heading(`Node ${name}`));
  const summary = h("div", { class: "view" });
  const notices = h("div", { class: "view" });
  const lists = h("div", { class: "view" });
  let draw = () => {};
  const suspects = new Suspects(() => draw());
  return {
    title: `Node ${name}`,
    element: h("div", { class: "view" }, title, notices, summary, chart.element, lists),
    async load(moment, params) {
      /** @type {NodeReply} */
      const reply = await get(`node/${encodeURIComponent(name)}`, { at: moment.at, fold: "true" });
      suspects.refresh(moment);
      const { past } = await chart.load(moment, params, { nodes: name });
      const { node } = reply;
      /** @type {Job[]} */
      const running = moment.at || !node.gpus ? [] : (await get("queue", { node: name, state: "running" })).jobs;
      update(title, heading([`Node ${node.name} `, nodeBadge(node)]), nodeButtons(node));
      update(summary, card("Summary", facts([
        ["Reason", node.reason],
        ["Suspect", node.suspect],
        ["Free GPUs", node.gpus > 0 && `${count(node.gpus_free)} of ${count(node.gpus)}`],
        ["Use of the allocated GPUs", node.gpu_use && gpuUse(node.gpu_use)],
        ["CPUs allocated", `${count(node.cpus_allocated)} of ${count(node.cpus)}`],
        ["Memory allocated", `${memory(node.memory_allocated_mib)} of ${memory(node.memory_mib)}`],
        ["Devices", node.gres],
        ["Devices allocated", node.gres && node.gres_used],
      ])));
      draw = () => {
        const own = suspects.list.filter((suspect) => suspect.node === node.name);
        update(notices, own.map((suspect) => suspectNotice(suspect, node)));
        update(lists, gpusCard(node, own), stateChangesCard(reply, null), jobsCard(past, moment.usec, running));
      };
      draw();
    },
  };
}
