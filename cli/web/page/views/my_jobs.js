// The user's own jobs: those in the queue, and those that have ended.

import { get } from "../api.js";
import { NONE, SECOND, count, dateTime, duration, plural } from "../format.js";
import { me } from "../rights.js";
import { actionButtons } from "../ui/actions.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { jobLink, nodesLink } from "../ui/links.js";
import { badge, borrowingNote, card, clipped, emptyState, heading, idleNote, pager, table } from "../ui/parts.js";

const ACTIVE_PAGE_SIZE = 25;
const ENDED_PAGE_SIZE = 100;

/** @param {Job} job */
const restartsNote = (job) => job.restarts > 0 && h("span", { class: "muted" }, ` ${plural(job.restarts, "restart")}`);

/** @param {Job[]} jobs @param {Column<Job>} last */
const jobTable = (jobs, last) => table([
  { label: "Job", cell: (job) => jobLink(job.job_id, job.id) },
  { label: "Name", cell: (job) => clipped(job.name) },
  { label: "State", cell: (job) => [badge(job.state), job.borrowing && borrowingNote(), idleNote(job.idle_gpus), restartsNote(job)] },
  { label: "Nodes or reason", cell: (job) => (job.nodes ? nodesLink(job.nodes) : job.reason || NONE), kind: "text" },
  { label: "GPUs", cell: (job) => (job.gpus ? count(job.gpus) : NONE), kind: "number" },
  ...gpuUseColumn(jobs),
  { label: "Ran", cell: (job) => (job.start_usec ? duration(job.elapsed_sec * SECOND) : NONE), kind: "number" },
  { label: "Submitted", cell: (job) => dateTime(job.submit_usec) },
  last,
], jobs);

/** @returns {View} */
export function myJobsView() {
  const field = periodField("week");
  const filters = createFilters([{ name: "search", label: "Name or ID", placeholder: "any" }, field]);
  const title = h("div", {}, heading("My jobs"));
  const lists = h("div", { class: "view" });
  return {
    title: "My jobs",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), lists),
    async load(moment, params) {
      filters.show();
      const query = { at: moment.at, search: params.get("search") };
      /** @type {[QueueReply, QueueReply]} */
      const [active, ended] = await Promise.all([
        get("queue", { ...query, user: me.user, sort: "-id", limit: ACTIVE_PAGE_SIZE, offset: params.get("active_offset") }),
        get("ended", { ...query, ...selectedPeriod(field, { ...moment, startUsec: SECOND }), offset: params.get("offset") }),
      ]);
      const none = (/** @type {string} */ text) => emptyState(query.search ? "No job matches" : text);
      update(title, heading("My jobs", `${count(active.running)} running, ${count(active.pending)} pending, ${count(ended.total)} ended`));
      update(lists,
        h("div", { id: "active" }, card("In the queue",
          active.total ? jobTable(active.jobs, { label: "", cell: actionButtons }) : none("You have no job in the queue"),
          pager(active, ACTIVE_PAGE_SIZE, "active_offset"))),
        h("div", { id: "ended" }, card("Ended",
          ended.total ? jobTable(ended.jobs, { label: "Ended", cell: (job) => dateTime(job.end_usec) }) : none("None in this period"),
          pager(ended, ENDED_PAGE_SIZE))));
    },
  };
}
