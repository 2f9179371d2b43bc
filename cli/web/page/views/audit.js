// What administrators did in the period before the moment.

import { get } from "../api.js";
import { NONE, dateTime, plural } from "../format.js";
import { changeSettings, changeSubject } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { entryLink } from "../ui/links.js";
import { badge, emptyState, heading, pager, table } from "../ui/parts.js";

const PAGE_SIZE = 50;
const CHANGES_MAX = 3;

/** @param {LogEvent} act */
const describe = ({ changes, refused, pos, time_usec: usec }) => [
  changes.slice(0, CHANGES_MAX).map((change) => h("div", {}, `${change.action} `, changeSubject(change), " ", changeSettings(change))),
  changes.length > CHANGES_MAX && entryLink(pos, usec, `and ${plural(changes.length - CHANGES_MAX, "more change")}`),
  refused && h("div", { class: "muted" }, refused.text),
];

/** @returns {View} */
export function auditView() {
  const field = periodField("week");
  const filters = createFilters([{ name: "user", label: "User", placeholder: "all" }, field]);
  const list = h("section", { id: "acts", class: "card" });
  const title = heading("Audit trail", "Administrative actions, the latest first");
  return {
    title: "Audit trail",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), list),
    async load(moment, params) {
      filters.show();
      /** @type {AuditReply} */
      const reply = await get("audit", { ...selectedPeriod(field, moment), user: params.get("user"), offset: params.get("offset"), at: moment.at });
      update(list,
        !reply.total ? emptyState("No actions in this period") : table([
          { label: "Time", cell: (act) => dateTime(act.time_usec) },
          { label: "Event", cell: (act) => entryLink(act.pos, act.time_usec) },
          { label: "User", cell: (act) => act.user || NONE },
          { label: "From", cell: (act) => act.host || NONE },
          { label: "Outcome", cell: (act) => badge(act.outcome) },
          { label: "Action", cell: describe, kind: "wide" },
        ], reply.acts),
        reply.acts.some(({ outcome }) => outcome === "asked") && h("p", { class: "muted hint" }, "Asked: the request is recorded, but not its outcome."),
        pager(reply, PAGE_SIZE));
    },
  };
}
