// The part of a job's page about its runs: why each ended, and the steps, memory and GPU use of one.

import { linkWith } from "../address.js";
import { NONE, SECOND, count, dateTime, duration, exitStatus, memory } from "../format.js";
import { h, svg } from "../ui/dom.js";
import { nodesLink } from "../ui/links.js";
import { badge, card, clipped, facts, legend, pager, swatch, table } from "../ui/parts.js";

const GPU_PAGE_SIZE = 32;
const NOT_MEASURED = "not measured";

/** @param {number | null} kib */
const peakMemory = (kib) => (kib === null ? NOT_MEASURED : memory(Math.ceil(kib / 1024)));

/** @param {WhyReply} why @param {RunDetails | null} chosen */
export const runsCard = ({ runs, meta }, chosen) => runs.length > 0 && card("Runs", h("ul", { id: "runs", class: "runs" },
  runs.map((run) => h("li", { "aria-current": chosen && chosen.number === run.run && "true" },
    h("a", { href: linkWith({ run: run.run, offset: null }), title: "Show its steps and GPU use" }, `Run ${run.run}`), " ", badge(run.state), " ",
    h("span", { class: "muted" }, `${dateTime(run.start_usec)} for ${duration((run.end_usec || meta.as_of.now_usec) - run.start_usec)} on `),
    nodesLink(run.nodes),
    h("p", {}, run.text)))));

/**
 * A bar for each interval, from 0 to 100%. The background shows where nothing was measured.
 * @param {GpuUse} gpu @param {number} seconds the width
 */
const gpuChart = ({ node, index, series, interval_sec: width }, seconds) => svg("svg",
  { class: "gpu-chart", viewBox: `0 0 ${seconds} 100`, preserveAspectRatio: "none", role: "img", "aria-label": `Utilization of GPU ${index} of ${node}` },
  series.map((value, i) => value !== null && svg("g", {},
    svg("title", {}, `${value}% after ${duration(i * width * SECOND)}`),
    svg("rect", { x: i * width, width, height: 100, fill: "var(--lane)" }),
    svg("rect", { x: i * width, width, y: 100 - value, height: value, fill: "var(--busy)" }))));

/** @param {RunDetails} run @param {URLSearchParams} params */
export function gpuCard({ number, gpus, elapsed_sec: elapsed }, params) {
  const wanted = Number(params.get("offset"));
  const offset = wanted in gpus ? wanted : 0;
  const axis = h("div", { class: "ends" }, h("span", {}, "Start"), h("span", { hidden: true }, " to "), h("span", {}, duration(elapsed * SECOND)));
  return gpus.length > 0 && h("div", { id: "gpus" }, card(`GPU use in run ${number}`,
    legend([[swatch("busy"), "Utilization, 0 to 100%"], [swatch("series-other", "hatched"), "Not measured, or not yet reported"]]),
    table([
      { label: "GPU", cell: (gpu) => [nodesLink(gpu.node), `:${gpu.index}`] },
      { label: axis, cell: (gpu) => gpuChart(gpu, elapsed || 1), kind: "wide" },
      { label: "Mean", cell: (gpu) => (gpu.mean_percent === null ? NOT_MEASURED : `${Math.round(gpu.mean_percent)}%`), kind: "number" },
      { label: "Idle", cell: (gpu) => (gpu.idle_sec === null ? NONE : duration(gpu.idle_sec * SECOND)), kind: "number" },
      { label: "Peak memory", cell: (gpu) => (gpu.memory_peak_mib === null ? NONE : memory(gpu.memory_peak_mib)), kind: "number" },
    ], gpus.slice(offset, offset + GPU_PAGE_SIZE)),
    pager({ offset, total: gpus.length }, GPU_PAGE_SIZE)));
}

/** @param {RunDetails} run @param {number} nowUsec */
export const stepsCard = (run, nowUsec) => run.steps.length > 0 && h("div", { id: "steps" }, card(`Steps and memory of run ${run.number}`,
  facts([
    ["Memory allocated", run.memory_mib > 0 && memory(run.memory_mib)],
    ["Peak of the largest task", run.max_rss_kib && peakMemory(run.max_rss_kib)],
  ]),
  table([
    { label: "Step", cell: (step) => step.label },
    { label: "Name", cell: (step) => clipped(step.name) },
    { label: "State", cell: (step) => badge(step.state) },
    { label: "Nodes", cell: (step) => nodesLink(step.nodes), kind: "text" },
    { label: "Tasks", cell: (step) => count(step.tasks), kind: "number" },
    { label: "Ran", cell: (step) => duration((step.end_usec || nowUsec) - step.start_usec), kind: "number" },
    { label: "Peak memory of a task", cell: (step) => (step.end_usec ? peakMemory(step.max_rss_kib) : "known at its end"), kind: "number" },
    { label: "Ended with", cell: (step) => (step.end_usec ? exitStatus(step) : NONE) },
  ], run.steps),
  run.step_count > run.steps.length && h("p", { class: "muted" }, `The latest ${run.steps.length} of ${count(run.step_count)} steps. sacct lists all.`)));
