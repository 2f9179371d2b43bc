// The controllers.

import { NONE, count, dateTime } from "../format.js";
import { h } from "../ui/dom.js";
import { badge, card, table } from "../ui/parts.js";

/** @param {ControllersReply} reply */
function verdict({ controllers, problem, confirmed }) {
  const down = controllers.filter((controller) => controller.role === "down").map((controller) => controller.name);
  if (!confirmed) return h("p", { class: "notice bad" }, `The controllers have no leader, so nothing can be submitted or scheduled. ${problem}`);
  if (down.length) return h("p", { class: "notice warn" }, `The cluster works, without ${down.join(", ")}. ${problem}`);
  return h("p", { class: `notice ${problem ? "warn" : "good"}` }, problem || "All controllers are up, and one of them leads.");
}

/** @param {Controller[]} controllers */
function controllerTable(controllers) {
  const newest = Math.max(...controllers.map((controller) => controller.position || 0));
  return table([
    { label: "Name", cell: (controller) => h("strong", {}, controller.name) },
    { label: "Role", cell: (controller) => badge(controller.role) },
    { label: "Votes", cell: (controller) => (controller.tie_breaker ? "as tie-breaker" : controller.voter ? "yes" : "no") },
    { label: "Address", cell: (controller) => controller.address },
    { label: "Version", cell: (controller) => controller.version || NONE },
    { label: "Log position", cell: ({ position }) => (position ? count(position) : NONE), kind: "number" },
    { label: "Entries behind", cell: ({ position }) => (position ? count(newest - position) : NONE), kind: "number" },
  ], controllers);
}

/** @param {ControllersReply} reply */
export function controllerCard(reply) {
  const leader = reply.confirmed && reply.controllers.find((controller) => controller.leader_since_usec);
  const byName = [...reply.controllers].sort((a, b) => a.name.localeCompare(b.name));
  return h("div", { id: "controllers", class: reply.confirmed && "claim" }, card("Controllers now", verdict(reply), controllerTable(byName),
    leader && h("p", { class: "muted" }, `${leader.name} became the leader at ${dateTime(leader.leader_since_usec)}.`)));
}
