// All nodes against time, below the totals of the moment.

import { linkTo } from "../address.js";
import { count, percent, plural } from "../format.js";
import { TimelineChart } from "../timeline/chart.js";
import { h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { heading, tiles } from "../ui/parts.js";

/** @param {Totals} totals */
function totalTiles(totals) {
  const jobs = (/** @type {"running" | "pending"} */ state) => h("a", { href: linkTo("/queue", { state }) }, count(totals[state]));
  /** @type {[string, Child, Child?][]} */
  const items = [["Running jobs", jobs("running")], ["Pending jobs", jobs("pending")]];
  if (totals.gpus) items.push(["GPUs allocated", percent(totals.gpus_allocated, totals.gpus), `${count(totals.gpus_allocated)} of ${count(totals.gpus)}`]);
  if (totals.nodes) {
    items.push(["CPUs allocated", percent(totals.cpus_allocated, totals.cpus), `${count(totals.cpus_allocated)} of ${count(totals.cpus)}`]);
    items.push(["Nodes down or drained", count(totals.nodes_out),
      `of ${count(totals.nodes)}${totals.gpus_drained ? `, and ${plural(totals.gpus_drained, "single GPU")}` : ""}`]);
  }
  return tiles(items);
}

/** @returns {View} */
export function timelineView() {
  const chart = new TimelineChart();
  const totals = h("div");
  const filters = createFilters([
    { name: "nodes", label: "Nodes", placeholder: "all, or gpu[1-4]" },
    { name: "partition", label: "Partition", placeholder: "all" },
  ]);
  return {
    title: "Timeline",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, heading("Timeline"), filters.element), totals, chart.element),
    async load(moment, params) {
      filters.show();
      const { plan } = await chart.load(moment, params, { nodes: params.get("nodes"), partition: params.get("partition") });
      update(totals, totalTiles(plan.totals));
    },
  };
}
