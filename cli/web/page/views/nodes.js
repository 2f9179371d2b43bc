// The partitions with their limits, the user's limits, and the nodes.

import { linkTo } from "../address.js";
import { getIfAllowed } from "../api.js";
import { MINUTE, NONE, count, duration, memory } from "../format.js";
import { h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { nodesLink } from "../ui/links.js";
import { badge, card, emptyState, heading, pager, table } from "../ui/parts.js";
import { limitsCard, loadLimits } from "./limits.js";

const PAGE_SIZE = 100;
export const OUT_OF_SERVICE = "down,drain,fail,not_responding,invalid_reg";

/** @param {OptionalNumber} value @param {(number: number) => string} format */
const limit = (value, format) => (value.set && !value.infinite ? format(value.number) : NONE);

/** @param {number} value */
const minutes = (value) => duration(value * MINUTE);

/** @param {Partition[]} partitions */
const partitionTable = (partitions) => table([
  { label: "Partition", cell: (row) => [h("a", { href: linkTo("/queue", { partition: row.name }) }, row.name), row.default && " (default)"] },
  { label: "State", cell: (row) => badge(row.partition.state.join("+")) },
  { label: "Nodes", cell: (row) => (row.nodes.configured ? nodesLink(row.nodes.configured) : NONE), kind: "text" },
  { label: "CPUs", cell: (row) => count(row.cpus.total), kind: "number" },
  { label: "Default time", cell: (row) => limit(row.defaults.time, minutes), kind: "number" },
  { label: "Time limit", cell: (row) => limit(row.maximums.time, minutes), kind: "number" },
  { label: "Node limit", cell: (row) => limit(row.maximums.nodes, count), kind: "number" },
  { label: "QOS", cell: (row) => row.qos.assigned || NONE },
  { label: "Accounts", cell: ({ accounts }) => accounts.allowed || (accounts.deny ? `all but ${accounts.deny}` : "all"), kind: "text" },
], partitions);

/** @param {NodeReply["node"][]} nodes */
export const nodeTable = (nodes) => table([
  { label: "Node", cell: (node) => nodesLink(node.name) },
  { label: "State", cell: (node) => badge(node.state) },
  { label: "Reason", cell: (node) => node.reason || NONE, kind: "text" },
  { label: "CPUs allocated", cell: (node) => `${count(node.cpus_allocated)} of ${count(node.cpus)}`, kind: "number" },
  { label: "Memory allocated", cell: (node) => `${memory(node.memory_allocated_mib)} of ${memory(node.memory_mib)}`, kind: "number" },
  { label: "Devices", cell: (node) => node.gres || NONE },
  { label: "Devices allocated", cell: (node) => (node.gres ? node.gres_used : NONE) },
], nodes);

/** @returns {View} */
export function nodesView() {
  const filters = createFilters([
    { name: "search", label: "Node name", placeholder: "any" },
    { name: "state", label: "Node state", options: { "": "All", idle: "Idle", "mixed,allocated": "In use", [OUT_OF_SERVICE]: "Out of service" } },
  ]);
  const lists = h("div", { class: "view" });
  return {
    title: "Nodes and partitions",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, heading("Nodes and partitions"), filters.element), lists),
    async load({ at }, params) {
      filters.show();
      /** @type {[{partitions: Partition[]} | null, NodesReply | null, import("./limits.js").Limits[]]} */
      const [reply, list, limits] = await Promise.all([
        getIfAllowed("/slurm/v0.0.41/partitions", { at }),
        getIfAllowed("nodes", { at, search: params.get("search"), state: params.get("state"), offset: params.get("offset") }),
        loadLimits(at),
      ]);
      update(lists,
        card("Partitions", reply && reply.partitions.length ? partitionTable(reply.partitions) : emptyState("None that you may see")),
        limitsCard(limits),
        card("Nodes", list && list.total ? [nodeTable(list.nodes), pager(list, PAGE_SIZE)] : emptyState("No matching node that you may see")));
    },
  };
}
