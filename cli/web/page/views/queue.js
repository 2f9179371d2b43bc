// The queue at the moment, as squeue lists it.

import { linkWith } from "../address.js";
import { get } from "../api.js";
import { NONE, SECOND, count, dateTime, duration } from "../format.js";
import { h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { jobLink, nodesLink } from "../ui/links.js";
import { badge, borrowingNote, clipped, emptyState, heading, idleNote, pager, table } from "../ui/parts.js";

const PAGE_SIZE = 100;
const FILTERS = ["search", "user", "account", "partition", "state", "reason"];

/** @param {string} label @param {string} key @param {string | null} sort the present order */
function sortable(label, key, sort) {
  const arrow = sort === key ? " ↑" : sort === `-${key}` ? " ↓" : "";
  return h("a", { href: linkWith({ sort: sort === `-${key}` ? key : `-${key}`, offset: null }), title: "Sort" }, label + arrow);
}

/** @param {QueueReply} queue @param {string | null} sort */
function jobTable({ jobs, meta }, sort) {
  return table([
    { label: sortable("Job", "id", sort), cell: (job) => jobLink(job.job_id, job.id) },
    { label: "Name", cell: (job) => clipped(job.name) },
    { label: "User", cell: (job) => job.user },
    { label: "Account", cell: (job) => job.account || NONE },
    { label: "Partition", cell: (job) => job.partition },
    { label: sortable("State", "state", sort),
      cell: (job) => h("span", { class: "job-state" }, badge(job.state), job.borrowing && borrowingNote(), idleNote(job.idle_gpus)) },
    { label: "Nodes or reason", cell: (job) => (job.nodes ? nodesLink(job.nodes) : job.reason), kind: "text" },
    { label: sortable("CPUs", "cpus", sort), cell: (job) => count(job.cpus), kind: "number" },
    { label: "GPUs", cell: (job) => (job.gpus ? count(job.gpus) : NONE), kind: "number" },
    ...gpuUseColumn(jobs),
    { label: sortable("Priority", "priority", sort), cell: (job) => count(job.priority), kind: "number" },
    { label: sortable("Submitted", "submit", sort), cell: (job) => `${duration(meta.as_of.now_usec - job.submit_usec)} ago`, kind: "number" },
    { label: "Ran", cell: (job) => (job.start_usec ? duration(job.elapsed_sec * SECOND) : NONE), kind: "number" },
    { label: "Expected start", cell: (job) => [dateTime(job.planned_start_usec), job.start_is_rough && job.planned_start_usec ? " (rough)" : ""] },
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
    { name: "search", label: "Name or ID", placeholder: "any" },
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
      /** @type {QueueReply} */
      const queue = await get("queue", { ...query, limit: PAGE_SIZE, at: moment.at });
      update(title, heading("Queue", `${count(queue.running)} running, ${count(queue.pending)} pending`));
      update(list,
        h("div", {}, reasonChips(queue, query.reason)),
        queue.total ? jobTable(queue, query.sort) : noJobs(FILTERS.some((name) => query[name])),
        pager(queue, PAGE_SIZE));
    },
  };
}
