// The nodes that are out of service, the controllers, and the scheduler's counters.

import { linkTo } from "../address.js";
import { get, getIfAllowed } from "../api.js";
import { NONE, count, dateTime, plural } from "../format.js";
import { h, update } from "../ui/dom.js";
import { badge, card, facts, heading, table, tiles } from "../ui/parts.js";
import { OUT_OF_SERVICE, nodeTable } from "./nodes.js";

const NODES_MAX = 10;

/** @param {NodesReply} out */
const nodesCard = ({ total, nodes }) => total > 0 && card("Nodes",
  h("p", { class: "notice warn" }, `${plural(total, "node")} out of service. `,
    total > NODES_MAX && h("a", { href: linkTo("/nodes", { state: OUT_OF_SERVICE }) }, "List all")),
  nodeTable(nodes.slice(0, NODES_MAX)));

/** @param {ControllersReply} reply */
function verdict({ controllers, problem, has_leader: hasLeader }) {
  const down = controllers.filter((controller) => controller.role === "down").map((controller) => controller.name);
  if (!hasLeader) return h("p", { class: "notice bad" }, `The controllers have no leader, so nothing can be submitted or scheduled. ${problem}`);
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

/** @returns {View} */
export function healthView() {
  const element = h("div", { class: "view" }, heading("Health"));
  return {
    title: "Health",
    element,
    async load({ at, usec }) {
      /** @type {[ControllersReply, DiagReply]} */
      const [reply, { statistics }] = await Promise.all([get("controllers", { at }), get("/slurm/v0.0.41/diag", { at })]);
      const out = await getIfAllowed("nodes", { at, state: OUT_OF_SERVICE });
      const leader = reply.controllers.find((controller) => controller.leader_since_usec);
      const byName = [...reply.controllers].sort((a, b) => a.name.localeCompare(b.name));
      const counter = (/** @type {string} */ name) => count(statistics[name] || 0);
      update(element, heading("Health", at && `At ${dateTime(usec)}`),
        tiles([
          ["Leader", leader ? leader.name : NONE, leader && `since ${dateTime(leader.leader_since_usec)}`],
          ["Log position", count(reply.meta.as_of.position)],
          ["Scheduling cycles", counter("schedule_cycle_total")],
        ]),
        out && nodesCard(out),
        h("div", { id: "controllers" }, card("Controllers now", verdict(reply), controllerTable(byName))),
        card("Job counters of sdiag", facts([
          ["Submitted", counter("jobs_submitted")], ["Started", counter("jobs_started")], ["Backfilled", counter("bf_backfilled_jobs")],
          ["Completed", counter("jobs_completed")], ["Failed", counter("jobs_failed")], ["Cancelled", counter("jobs_canceled")],
        ])));
    },
  };
}
