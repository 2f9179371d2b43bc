// What an event changed, and the changes of state of a job or node.

import { count, dateTime } from "../format.js";
import { inBrowserZone } from "../zone.js";
import { h } from "./dom.js";
import { eventTitle } from "./event_names.js";
import { entryLink, jobLink, momentLink, nodesLink } from "./links.js";
import { badge, card, emptyState, nodeBadge, table } from "./parts.js";

/** The log has states of its own for single GPUs. The page shows those that scontrol was given. */
const GPU_STATES = new Map([["DRAIN_GPUS", "DRAIN"], ["RESUME_GPUS", "RESUME"]]);

/** @param {EventChange} change */
export function changeSubject({ object, name, job_id: id, job_user: user, job_name: jobName }) {
  const label = id ? jobLink(id, name) : object === "node" && name ? nodesLink(name) : h("strong", {}, name);
  return [`${object} `, label, user && h("span", { class: "muted" }, ` (${[user, jobName].filter(Boolean).join(", ")})`)];
}

/** @param {EventChange["settings"][number]} setting @param {string | null} value */
function settingText({ name, is_time: isTime }, value) {
  if (value === null) return "unset";
  if (isTime) return inBrowserZone(value);
  return name === "State" && GPU_STATES.get(value) || value;
}

/** @param {EventChange} change */
export const changeSettings = (change) => change.settings.map((setting) => h("span", { class: "setting" },
  h("span", { class: "muted" }, `${setting.name} `),
  setting.old !== undefined && [h("del", {}, settingText(setting, setting.old)), " → "],
  settingText(setting, setting.value)));

/** @param {StateChange} change */
const describeCause = ({ event, user }) => eventTitle(event) + (user ? ` by ${user}` : "");

/** @param {StateChange} change */
const repeats = (change) => change.count > 1 && h("span", { class: "muted" }, ` ${count(change.count)} times, until ${dateTime(change.last_time_usec)}`);

/** @param {Changes} history @param {number | null} job */
export function stateChangesCard({ changes, change_count: total }, job) {
  if (!changes.length) return card("Changes of state", emptyState("None that you may see"));
  const shown = changes.reduce((sum, change) => sum + change.count, 0);
  return card("Changes of state",
    table([
      { label: "Time", cell: (change) => momentLink(change.pos, change.time_usec) },
      { label: "State", cell: (change) => (job ? badge(change.state) : nodeBadge(change)) },
      { label: "Detail", cell: (change) => change.detail, kind: "text" },
      { label: "Cause", cell: (change) => [entryLink(change.pos, change.time_usec, describeCause(change), job), repeats(change)], kind: "wide" },
    ], changes),
    total > shown && h("p", { class: "muted" },
      `The latest ${count(shown)} of ${count(total)}. For earlier ones, go to a moment before ${dateTime(changes[changes.length - 1].time_usec)}.`));
}
