// One array: how far it has come, its failed tasks, and then the others.

import { linkTo } from "../address.js";
import { ApiError, get } from "../api.js";
import { NONE, SECOND, dateTime, duration } from "../format.js";
import { familyOf } from "../names.js";
import { allowedActions, mayRerun } from "../rights.js";
import { actionButtons } from "../ui/actions.js";
import { h, update } from "../ui/dom.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { arrayProgress, expectedStart, placeCell, stateCell } from "../ui/job_cells.js";
import { jobLink } from "../ui/links.js";
import { card, command, facts, heading, nameSearchHint, pager, table } from "../ui/parts.js";

const ACTIVE_PAGE_SIZE = 25;
const ENDED_PAGE_SIZE = 100;

/** @param {Job[]} tasks @param {Column<Job>[]} further */
const taskTable = (tasks, further) => table([
  { label: "Task", cell: (task) => jobLink(task.job_id, task.id) },
  { label: "State", cell: stateCell },
  { label: "Nodes or reason", cell: placeCell, kind: "text" },
  ...gpuUseColumn(tasks),
  { label: "Ran", cell: (task) => (task.start_usec ? duration(task.elapsed_sec * SECOND) : NONE), kind: "number" },
  ...further,
], tasks);

/** @param {QueueReply} active */
const activeCard = (active) => active.total > 0 && h("div", { id: "active" }, card("In the queue",
  taskTable(active.jobs, [
    { label: "Expected start", cell: expectedStart },
    { label: "", cell: (task) => !task.id.includes("_[") && actionButtons(task) },
  ]),
  pager(active, ACTIVE_PAGE_SIZE, "active_offset")));

/** @param {QueueReply} ended @param {boolean} hasFailures */
const endedCard = (ended, hasFailures) => ended.total > 0 && h("div", { id: "ended" }, card(hasFailures ? "Ended, the failed ones first" : "Ended",
  taskTable(ended.jobs, [{ label: "Ended", cell: (task) => dateTime(task.end_usec) }]), pager(ended, ENDED_PAGE_SIZE)));

/** @param {JobReply} reply @param {JobGroup} group */
function rerunNotice({ job, rerun_as: rerun }, { failed, running, pending }) {
  if (rerun) {
    return h("p", { id: "rerun", class: "notice" },
      "Its failed tasks were submitted again as ", h("a", { href: linkTo(`/array/${rerun}`) }, `array ${rerun}`), ".");
  }
  return failed > 0 && running + pending > 0 && mayRerun(job) && h("p", { class: "muted" },
    "When all tasks have ended, a button here runs the failed ones again, as does ", command(`muster rerun ${familyOf(job)}`));
}

/** @param {string} id @returns {View} */
export function arrayView(id) {
  const element = h("div", { class: "view" }, heading(`Array ${id}`));
  return {
    title: `Array ${id}`,
    element,
    async load({ at }, params) {
      /** @type {JobReply} */
      const reply = await get(`job/${encodeURIComponent(id)}`, { at, group: "true" });
      const { job } = reply;
      const { group } = job;
      if (!group) throw new ApiError(404, `Job ${id} is not an array.`);
      const query = { at, job: familyOf(job) };
      /** @type {[QueueReply, QueueReply]} */
      const [active, ended] = await Promise.all([
        get("queue", { ...query, limit: ACTIVE_PAGE_SIZE, offset: params.get("active_offset") }),
        get("ended", { ...query, all_users: "true", failures_first: "true", offset: params.get("offset") }),
      ]);
      const canRerun = group.failed > 0 && group.running + group.pending === 0 && !reply.rerun_as && !reply.imported && mayRerun(job);
      const lists = [activeCard(active), endedCard(ended, group.failed > 0)];
      update(element,
        h("div", { class: "title-row" }, heading([`Array ${familyOf(job)} `, h("span", { id: "job-name", class: "light" }, job.name)]),
          actionButtons(job, canRerun ? ["Rerun"] : allowedActions(job))),
        nameSearchHint(id, params),
        h("section", { id: "progress", class: "card" }, arrayProgress(job, group), rerunNotice(reply, group),
          facts([["User", job.user], ["Account", job.account], ["Partition", job.partition], ["Indexes", group.tasks]])),
        group.failed > 0 ? lists.reverse() : lists);
    },
  };
}
