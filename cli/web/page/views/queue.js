// The queue at the moment, as squeue lists it.

import { current, linkWith } from "../address.js";
import { get } from "../api.js";
import { NONE, SECOND, count, duration } from "../format.js";
import { isJobId } from "../names.js";
import { h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { gpuUse } from "../ui/gpu_use.js";
import { expectedStart, gpusCell, idCell, placeCell, stateCell } from "../ui/job_cells.js";
import { clipped, emptyState, heading, pager, table } from "../ui/parts.js";

const PAGE_SIZE = 100;
const FILTERS = ["search", "user", "account", "partition", "state", "reason"];

/** @param {string} label @param {string} key @param {string | null} sort the present order */
function sortable(label, key, sort, title = "Sort") {
  const arrow = sort === key ? " ↑" : sort === `-${key}` ? " ↓" : "";
  return h("a", { href: linkWith({ sort: sort === `-${key}` ? key : `-${key}`, offset: null }), title }, label + arrow);
}

/** @param {Job} job */
const useCell = (job) => (job.group && job.gpus_idle ? h("span", { class: "badge warn" }, `${count(job.gpus_idle)} idle`) : gpuUse(job.gpu_use));

/** @param {Job} job */
function startCell(job) {
  if (job.waiting) return expectedStart(job);
  return job.start_usec && !job.group ? h("span", { class: "muted" }, `ran ${duration(job.elapsed_sec * SECOND)}`) : NONE;
}

/** @param {QueueReply} queue @param {string | null} sort */
function jobTable({ jobs, meta }, sort) {
  const hasUse = !current().params.get("at") && jobs.some((job) => job.gpus);
  return table([
    { label: sortable("Job", "id", sort), cell: idCell },
    { label: "Name", cell: (job) => clipped(job.name) },
    { label: "User", cell: (job) => [job.user, job.account && h("div", { class: "muted hint" }, job.account)] },
    { label: "Partition", cell: (job) => job.partition },
    { label: sortable("State", "state", sort), cell: (job) => stateCell(job) },
    { label: "Nodes or reason", cell: placeCell, kind: "text" },
    { label: "Expected start", cell: startCell, kind: "time" },
    { label: sortable("CPUs", "cpus", sort), cell: (job) => (job.group ? NONE : count(job.cpus)), kind: "number" },
    { label: sortable("GPUs", "gpus", sort), cell: gpusCell, kind: "number" },
    ...(hasUse ? [{ label: sortable("GPU use", "idle", sort, "Sort by idle GPUs"), cell: useCell }] : []),
    { label: sortable("Priority", "priority", sort), cell: (job) => count(job.priority), kind: "number" },
    { label: sortable("Submitted", "submit", sort), cell: (job) => `${duration(meta.as_of.now_usec - job.submit_usec)} ago`, kind: "number" },
  ], jobs);
}

/** @param {QueueReply} queue @param {string | null} chosen */
function reasonChips({ reasons }, chosen) {
  const all = !chosen || reasons.some(({ reason }) => reason === chosen) ? reasons : [...reasons, { reason: chosen, count: 0 }];
  const toggled = (/** @type {string} */ reason) => linkWith({ reason: reason === chosen ? null : reason, offset: null });
  return all.length > 0 && h("div", { class: "chips" }, h("span", { class: "muted" }, "Pending because of"),
    [...all].sort((a, b) => b.count - a.count).map((item) => h("a",
      { class: "chip", "aria-current": item.reason === chosen && "true", href: toggled(item.reason) },
      `${item.reason} `, h("strong", {}, count(item.count)))));
}

/** @param {boolean} isFiltered */
function noJobs(isFiltered) {
  if (!isFiltered) return emptyState("The queue is empty", "There is no job that you may see at this moment.");
  return emptyState("No job matches", h("a", { href: linkWith(Object.fromEntries(FILTERS.map((name) => [name, null]))) }, "Clear the filters"));
}

/** @returns {View} */
export function queueView() {
  const title = h("div", {}, heading("Queue"));
  const list = h("section", { id: "jobs", class: "card" });
  const filters = createFilters([
    { name: "search", label: "Search", placeholder: "name, user, account or ID" },
    { name: "user", label: "User", placeholder: "all" },
    { name: "account", label: "Account", placeholder: "all" },
    { name: "partition", label: "Partition", placeholder: "all" },
    { name: "state", label: "State", options: { "": "Active", pending: "Pending", running: "Running", all: "Also just ended" } },
  ]);
  return {
    title: "Queue",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), list),
    async load(moment, params) {
      filters.show();
      const query = Object.fromEntries([...FILTERS, "sort", "offset"].map((name) => [name, params.get(name)]));
      // A group's counts would be wrong if a filter split it.
      const group = String(!isJobId(query.search || "") && !query.state && !query.reason);
      /** @type {QueueReply} */
      const queue = await get("queue", { ...query, group, limit: PAGE_SIZE, at: moment.at });
      update(title, heading("Queue", `${count(queue.running)} running, ${count(queue.pending)} pending`));
      update(list,
        h("div", {}, reasonChips(queue, query.reason)),
        queue.total ? jobTable(queue, query.sort) : noJobs(FILTERS.some((name) => query[name])),
        pager(queue, PAGE_SIZE));
    },
  };
}
