// The user's day: quotas and budgets, the jobs in the queue, and those that have ended.

import { cached, get } from "../api.js";
import { NONE, SECOND, count, dateTime, duration } from "../format.js";
import { isJobId, isService } from "../names.js";
import { me } from "../rights.js";
import { actionButtons } from "../ui/actions.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { DEADLINE_CAUSES, checkpointAge, connectCommands, gpusCell, idCell, placeCell, stateCell } from "../ui/job_cells.js";
import { card, clipped, command, emptyState, heading, pager, table } from "../ui/parts.js";
import { allowanceTiles, loadAllowances } from "./allowances.js";

const ACTIVE_PAGE_SIZE = 25;
const ENDED_PAGE_SIZE = 100;
const ALLOWANCES_MSEC = 10000;

/** @param {Job} job */
function placeAndCommand(job) {
  const [first] = connectCommands(job);
  const place = placeCell(job);
  return first ? [place !== NONE && h("div", {}, place), command(first[1])] : place;
}

/** @param {Job} job @param {number} nowUsec */
function nextChange(job, nowUsec) {
  const { deadline, planned_start_usec: start } = job;
  const note = (/** @type {string} */ text) => h("div", { class: "muted hint" }, text);
  if (isService(job)) return NONE;
  if (job.waiting && !start) return "No start is expected yet";
  if (start) {
    const when = start > nowUsec + SECOND ? `in ${duration(start - nowUsec)}` : "now";
    return [`${job.group ? "Next starts" : "Starts"} ${when}`, note(`${dateTime(start)}${job.start_is_rough ? " (rough)" : ""}`)];
  }
  if (!deadline || job.group) return NONE;
  const isEarly = deadline.cause !== "time_limit";
  return [h("span", { class: isEarly && "worse" }, `${duration(Math.max(deadline.usec - nowUsec, 0))} left`),
    note(isEarly ? DEADLINE_CAUSES[deadline.cause] : `until ${dateTime(deadline.usec)}`)];
}

/** @param {Job} job */
const ran = (job) => (job.start_usec && !job.group ? duration(job.elapsed_sec * SECOND) : NONE);

/** @param {Job[]} jobs @param {Column<Job>[]} further */
const jobTable = (jobs, further) => table([
  { label: "Job", cell: idCell },
  { label: "Name", cell: (job) => clipped(job.name) },
  { label: "State", cell: stateCell },
  { label: "Nodes or reason", cell: placeAndCommand, kind: "text" },
  { label: "GPUs", cell: gpusCell, kind: "number" },
  ...gpuUseColumn(jobs),
  { label: "Ran", cell: ran, kind: "number" },
  ...further,
], jobs);

/** @param {QueueReply} active */
function activeTable({ jobs, meta }) {
  return jobTable(jobs, [
    { label: "Start or time left", cell: (job) => nextChange(job, meta.as_of.now_usec) },
    ...(jobs.some(checkpointAge) ? [{ label: "Last checkpoint", cell: (/** @type {Job} */ job) => checkpointAge(job) || NONE }] : []),
    { label: "", cell: (job) => actionButtons(job) },
  ]);
}

/** @param {Job[]} jobs */
const endedTable = (jobs) => jobTable(jobs, [
  { label: "Submitted", cell: (job) => dateTime(job.submit_usec) },
  { label: "Ended", cell: (job) => dateTime(job.end_usec) },
]);

/** @returns {View} */
export function myJobsView() {
  const field = periodField("week");
  const filters = createFilters([
    { name: "search", label: "Search", placeholder: "name, account or ID" },
    { name: "failed", label: "Ended jobs", options: { "": "All", true: "Failed" } },
    field,
  ]);
  const title = h("div", {}, heading("My jobs"));
  const allowances = h("div", { id: "allowances" });
  const lists = h("div", { class: "view" });
  const allowancesAt = cached(({ at }) => loadAllowances(at), ALLOWANCES_MSEC);
  return {
    title: "My jobs",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), allowances, lists),
    async load(moment, params) {
      filters.show();
      const search = params.get("search") || "";
      const query = { at: moment.at, search, group: String(!isJobId(search)) };
      const period = selectedPeriod(field, { ...moment, startUsec: SECOND });
      /** @type {[QueueReply, QueueReply, {quotas: Quota[], budgets: Budget[]}]} */
      const [active, ended, allowed] = await Promise.all([
        get("queue", { ...query, user: me.user, sort: "-id", limit: ACTIVE_PAGE_SIZE, offset: params.get("active_offset") }),
        get("ended", { ...query, ...period, failed: params.get("failed"), offset: params.get("offset") }),
        allowancesAt(moment),
      ]);
      const none = (/** @type {string} */ text) => emptyState(search ? "No job matches" : text);
      update(title, heading("My jobs", `${count(active.running)} running, ${count(active.pending)} pending, ${count(ended.total)} ended`));
      update(allowances, allowanceTiles(allowed));
      update(lists,
        h("div", { id: "active" }, card("In the queue",
          active.total ? activeTable(active) : none("You have no job in the queue"),
          pager(active, ACTIVE_PAGE_SIZE, "active_offset"))),
        h("div", { id: "ended" }, card("Ended", ended.total ? endedTable(ended.jobs) : none("None in this period"), pager(ended, ENDED_PAGE_SIZE))));
    },
  };
}
