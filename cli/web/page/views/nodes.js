// The map of GPUs, the partitions with their free GPUs and limits, the reservations, the user's limits, and the nodes.

import { linkTo } from "../address.js";
import { getIfAllowed } from "../api.js";
import { MINUTE, NONE, SECOND, count, dateTime, duration, memory } from "../format.js";
import { me } from "../rights.js";
import { nodeButtons } from "../ui/actions.js";
import { h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { gpuMap, loadMap } from "../ui/gpu_map.js";
import { gpuUseColumn } from "../ui/gpu_use.js";
import { nodesLink } from "../ui/links.js";
import { badge, card, emptyState, heading, nodeBadge, pager, table } from "../ui/parts.js";
import { Suspects } from "../ui/suspects.js";
import { limitsCard, loadLimits } from "./limits.js";

const PAGE_SIZE = 100;
const OUT_OF_SERVICE = "down,drain,fail,not_responding,invalid_reg";

/** @param {OptionalNumber} value @param {(number: number) => string} format */
const limit = (value, format) => (value.set && !value.infinite ? format(value.number) : NONE);

/** @param {number} value */
const minutes = (value) => duration(value * MINUTE);

/** @param {{gpus: number, gpus_free: number} | undefined} holder */
const freeGpus = (holder) => (holder && holder.gpus ? [h("strong", {}, count(holder.gpus_free)), ` of ${count(holder.gpus)}`] : NONE);

/** @param {PartitionGpus | undefined} partition */
const mostFree = (partition) => (partition && partition.gpus ? count(partition.most_gpus_free) : NONE);

/** @param {Reservation[]} reservations */
const reservationsCard = (reservations) => reservations.length > 0 && h("div", { id: "reservations" }, card("Reservations", table([
  { label: "Reservation", cell: (row) => row.name },
  { label: "State", cell: (row) => badge(row.state) },
  { label: "From", cell: (row) => dateTime(row.start_time.number * SECOND) },
  { label: "Until", cell: (row) => dateTime(row.end_time.number * SECOND) },
  { label: "Nodes", cell: (row) => (row.node_list ? nodesLink(row.node_list) : NONE), kind: "text" },
  { label: "For", cell: (row) => [row.users, row.groups, row.accounts].filter(Boolean).join("; ") || NONE, kind: "text" },
  { label: "Flags", cell: (row) => row.flags.join(", ") || NONE, kind: "text" },
], [...reservations].sort((a, b) => a.start_time.number - b.start_time.number))));

/** @param {Partition[]} partitions @param {Map<string, PartitionGpus>} gpus */
const partitionTable = (partitions, gpus) => table([
  { label: "Partition", cell: (row) => [h("a", { href: linkTo("/queue", { partition: row.name }) }, row.name), row.default && " (default)"] },
  { label: "State", cell: (row) => badge(row.partition.state.join("+")) },
  { label: "Free GPUs", cell: (row) => freeGpus(gpus.get(row.name)), kind: "number" },
  { label: "Most on a node", cell: (row) => mostFree(gpus.get(row.name)), kind: "number" },
  { label: "Nodes", cell: (row) => (row.nodes.configured ? nodesLink(row.nodes.configured) : NONE), kind: "text" },
  { label: "CPUs", cell: (row) => count(row.cpus.total), kind: "number" },
  { label: "Default time", cell: (row) => limit(row.defaults.time, minutes), kind: "number" },
  { label: "Time limit", cell: (row) => limit(row.maximums.time, minutes), kind: "number" },
  { label: "Node limit", cell: (row) => limit(row.maximums.nodes, count), kind: "number" },
  { label: "QOS", cell: (row) => row.qos.assigned || NONE },
  { label: "Accounts", cell: ({ accounts }) => accounts.allowed || (accounts.deny ? `all but ${accounts.deny}` : "all"), kind: "text" },
], partitions);

/** @param {NodeReply["node"]} node */
const reasons = ({ reason, suspect, gpu_drains: drains }) => (
  [reason, suspect && `suspect: ${suspect}`, ...drains.map((drain) => `GPU ${drain.index} drained: ${drain.reason}`)].filter(Boolean).join("; ") || NONE);

/** @param {NodeReply["node"][]} nodes */
export const nodeTable = (nodes) => table([
  { label: "Node", cell: (node) => nodesLink(node.name) },
  { label: "State", cell: nodeBadge },
  { label: "Free GPUs", cell: freeGpus, kind: "number" },
  ...gpuUseColumn(nodes),
  { label: "Reason", cell: reasons, kind: "text" },
  { label: "CPUs allocated", cell: (node) => `${count(node.cpus_allocated)} of ${count(node.cpus)}`, kind: "number" },
  { label: "Memory allocated", cell: (node) => `${memory(node.memory_allocated_mib)} of ${memory(node.memory_mib)}`, kind: "number" },
  { label: "Devices", cell: (node) => node.gres || NONE, kind: "text" },
  { label: "", cell: nodeButtons },
], nodes);

/** @returns {View} */
export function nodesView() {
  const filters = createFilters([
    { name: "search", label: "Node name", placeholder: "any" },
    { name: "state", label: "Node state", options: { "": "All", idle: "Idle", "mixed,allocated": "In use", [OUT_OF_SERVICE]: "Out of service" } },
    { name: "gpus_free", label: "Free GPUs", options: { "": "Any", 1: "1 or more", 2: "2 or more", 4: "4 or more", 8: "8 or more" } },
  ]);
  const map = h("div", { id: "map" });
  const lists = h("div", { class: "view" });
  let draw = () => {};
  const suspects = new Suspects(() => draw());
  return {
    title: "Nodes and partitions",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, heading("Nodes and partitions"), filters.element), map, lists),
    async load(moment, params) {
      const { at } = moment;
      filters.show();
      const query = Object.fromEntries(["search", "state", "gpus_free", "offset"].map((name) => [name, params.get(name)]));
      const { all, holders, quotas } = await loadMap(at, { ...query, offset: null }, params);
      draw = () => update(map, all && gpuMap(all, holders, suspects.list, quotas, params));
      draw();
      /** @type {[{partitions: Partition[]} | null, NodesReply | null, {reservations: Reservation[]} | null, import("./limits.js").Limits[]]} */
      const [reply, list, reserved, limits] = await Promise.all([
        getIfAllowed("/slurm/v0.0.41/partitions", { at }),
        getIfAllowed("nodes", { at, ...query, partitions: "true" }),
        getIfAllowed("/slurm/v0.0.41/reservations", { at }),
        loadLimits(at),
      ]);
      const gpus = new Map((list ? list.partitions : []).map((partition) => [partition.name, partition]));
      update(lists,
        card("Partitions", reply && reply.partitions.length ? partitionTable(reply.partitions, gpus) : emptyState("None that you may see")),
        reserved && reservationsCard(reserved.reservations),
        limitsCard(limits),
        card("Nodes", list && list.total ? [nodeTable(list.nodes), pager(list, PAGE_SIZE)] : emptyState("No matching node that you may see")));
      if (me.isOperator) suspects.refresh(moment);
    },
  };
}
