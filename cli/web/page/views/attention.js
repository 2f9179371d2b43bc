// What needs attention, worst first, and below it the evidence: the controllers and the faults of a period.
// The period selects only that last report, and no concern.

import { linkTo } from "../address.js";
import { SLOW_REFRESH_MSEC, cached, get, getIfAllowed } from "../api.js";
import { count, dateTime, plural } from "../format.js";
import { loadSuspects } from "../suspect_list.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { badge, emptyState, heading, pager, table } from "../ui/parts.js";
import { KINDS, controllerConcerns, jobConcerns, nodeConcerns } from "./concerns.js";
import { controllerCard } from "./controllers.js";
import { faultCards, suspectsCard } from "./faults.js";

const PAGE_SIZE = 50;
const IDLE_JOBS_MAX = 5;

/** @param {import("./concerns.js").Concern[]} concerns @param {number} asked the offset */
function concernList(concerns, asked) {
  if (!concerns.length) return h("div", { class: "claim" }, emptyState("Nothing that you may see needs attention"));
  const order = Object.keys(KINDS);
  const offset = asked > 0 && asked < concerns.length ? asked : 0;
  concerns.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
  return [
    table([
      { label: "Severity", cell: ({ kind }) => badge(KINDS[kind]) },
      { label: "What", cell: ({ text }) => text, kind: "text" },
      { label: "Remedy", cell: ({ remedy }) => remedy, kind: "text" },
      { label: "", cell: ({ action }) => action },
    ], concerns.slice(offset, offset + PAGE_SIZE)),
    pager({ offset, total: concerns.length }, PAGE_SIZE),
  ];
}

/** @param {QueueReply} queue @returns {number} how many jobs with idle GPUs the list leaves out */
function unlistedJobs({ idle_jobs: all = 0, jobs }) {
  return Math.max(all - jobs.filter(({ gpu_use: use }) => use && use.idle).length, 0);
}

/** @returns {View} */
export function attentionView() {
  const field = periodField("week");
  const filters = createFilters([field]);
  const title = h("div", {}, heading("Needs attention"));
  const list = h("section", { id: "attention", class: "card" });
  const controllers = h("div", { class: "view" });
  const evidence = h("div", { id: "suspects" });
  const faults = h("div", { id: "faults", class: "view" });
  /** @type {{queue: QueueReply, suspects: Suspect[]} | null} */
  let slow = null;
  const loadInterruptions = cached((moment) => get("interruptions", selectedPeriod(field, moment)), SLOW_REFRESH_MSEC);
  return {
    title: "Needs attention",
    element: h("div", { class: "view" }, title, list, controllers, evidence,
      h("div", { class: "title-row" }, h("h2", {}, "Runs that faults, preemption and hangs ended"), filters.element), faults),
    async load(moment, params) {
      const { at } = moment;
      filters.show();
      // The jobs and the suspects take longest on a large cluster, so the rest is drawn before them.
      if (!moment.isPoll) slow = null;
      /** @type {[ControllersReply, NodesReply | null]} */
      const [reply, nodes] = await Promise.all([get("controllers", { at }), getIfAllowed("nodes", { at, all: "true", problems: "true" })]);
      const draw = () => {
        const concerns = [
          ...(at ? [] : controllerConcerns(reply)), ...nodeConcerns(nodes ? nodes.nodes : [], slow ? slow.suspects : []),
          ...(slow ? jobConcerns(slow.queue) : []),
        ];
        const unlisted = slow ? unlistedJobs(slow.queue) : 0;
        update(title, heading("Needs attention",
          slow && concerns.length > 0 && `${count(concerns.length + unlisted)} in all${at ? ` at ${dateTime(moment.usec)}` : ""}, the worst first`));
        update(list, (slow || concerns.length > 0) && concernList(concerns, Number(params.get("offset"))),
          unlisted > 0 && h("p", { class: "muted" }, "Not listed: ",
            h("a", { href: linkTo("/queue", { sort: "-idle" }) }, `${plural(unlisted, "more job")} with idle GPUs`), "."),
          !slow && h("p", { class: "muted" }, "Checking the jobs…"));
      };
      draw();
      update(controllers, controllerCard(reply));
      const [queue, found] = await Promise.all([get("queue", { at, sort: "-idle_time", limit: IDLE_JOBS_MAX, without_borrowing: "true" }),
        loadSuspects(moment, SLOW_REFRESH_MSEC),
        loadInterruptions(moment).then((interruptions) => update(faults, faultCards(interruptions)))]);
      slow = { queue, suspects: found.suspects };
      draw();
      update(evidence, suspectsCard(found));
    },
  };
}
