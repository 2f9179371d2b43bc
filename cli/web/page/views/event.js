// The log entry of the moment: a scheduling decision, a request, or a node's report.

import { atEntry, linkTo } from "../address.js";
import { get } from "../api.js";
import { dateTime, plural } from "../format.js";
import { changeSettings, changeSubject } from "../ui/changes.js";
import { h, update } from "../ui/dom.js";
import { eventTitle } from "../ui/event_names.js";
import { card, emptyState, heading, table } from "../ui/parts.js";
import { TraceCard } from "../ui/trace.js";

/** The trace of a larger decision might leave out the job that the viewer came from. */
const TRACED_ACTIONS_MAX = 8;

/** @param {LogEvent} event */
function eventCard({ kind, cycle, user, host, by_node: node, refused, changes }) {
  const author = node ? ` (node ${node})` : user ? ` by ${user}${host ? ` from ${host}` : ""}` : "";
  return card(cycle ? `Decided in scheduling cycle ${cycle}` : `${eventTitle(kind)}${author}`,
    refused && h("p", { class: "notice bad" }, `Refused: ${refused.text}`),
    table([
      { label: "Action", cell: (change) => change.action },
      { label: "Subject", cell: changeSubject, kind: "text" },
      { label: "Details", cell: changeSettings, kind: "wide" },
    ], changes));
}

/** @param {LogEvent} event */
const startsAndPreemptions = ({ cycle, changes }) => changes.filter(({ action }) => cycle && (action === "start" || action === "preempt"));

/** @returns {View} */
export function eventView() {
  const element = h("div", { class: "view" }, heading("Event"));
  const trace = new TraceCard(true);
  return {
    title: "Event",
    element: h("div", { class: "view" }, element, trace.element),
    async load({ at }, params) {
      /** @type {EntryReply} */
      const entry = await get("entry", { at, job: params.get("job"), seek: at && at.startsWith("@") ? null : "previous" });
      const actions = entry.events.flatMap(startsAndPreemptions);
      const job = actions.length > TRACED_ACTIONS_MAX ? params.get("job") : null;
      trace.show(actions.length ? { path: `decision/${entry.position}`, params: { job } } : null);
      if (!entry.position || !entry.time_usec) {
        update(element, heading("Event"), h("div", { class: "card" }, emptyState("No event that you may see", "Step to another with the buttons above.")));
        return;
      }
      const then = { at: atEntry(entry.position, entry.time_usec) };
      update(element,
        heading(`Event @${entry.position}`, [`${dateTime(entry.time_usec)} · just after it: the `,
          h("a", { href: linkTo("/queue", then) }, "queue"), ", the ", h("a", { href: linkTo("/timeline", then) }, "timeline")]),
        entry.events.map(eventCard),
        entry.omitted_changes > 0 && h("p", { class: "muted" },
          `${plural(entry.omitted_changes, "more change")} not shown. muster events --from @${entry.position} lists all.`));
    },
  };
}
