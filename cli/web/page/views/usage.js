// GPU-hours by account in the period before the moment, and who held GPUs without using them.

import { get } from "../api.js";
import { SECOND, count, dateTime, hours, percent } from "../format.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { card, emptyState, heading, legend, stackedBar, swatch, table, tiles } from "../ui/parts.js";

const IDLE_USERS_MAX = 15;

/** @param {Usage} usage */
const accountName = (usage) => usage.account || "(no account)";

/** @param {UsageReply} reply */
function totalTiles({ allocated, capacity, down }) {
  /** @type {[string, Child, Child?][]} */
  const gpus = [
    ["GPU-hours allocated", hours(allocated.gpu_sec), `${percent(allocated.gpu_sec, capacity.gpu_sec)} of capacity`],
    ["GPU-hours held but idle", hours(allocated.idle_gpu_sec), `${percent(allocated.idle_gpu_sec, allocated.gpu_sec)} of allocated`],
    ["GPU-hours down or drained", hours(down.gpu_sec), `${percent(down.gpu_sec, capacity.gpu_sec)} of capacity`],
  ];
  return tiles([
    ...(capacity.gpu_sec ? gpus : []),
    ["CPU-hours allocated", hours(allocated.cpu_sec), `${percent(allocated.cpu_sec, capacity.cpu_sec)} of capacity`],
    ["Jobs started", count(allocated.jobs)],
  ]);
}

/** @param {UsageReply} reply */
function accountsCard({ accounts, account_count: total, allocated }) {
  if (!accounts.length) return card("GPU-hours by account", emptyState("No usage in this period", "No job that you may see ran in it."));
  const hasGpus = allocated.gpu_sec > 0;
  const most = (hasGpus ? accounts[0].gpu_sec : accounts[0].cpu_sec) || 1;
  const bar = (/** @type {Usage} */ usage) => stackedBar([
    { share: (hasGpus ? usage.gpu_sec - usage.idle_gpu_sec : usage.cpu_sec) / most, color: "series-1" },
    { share: usage.idle_gpu_sec / most, color: "series-2" },
  ]);
  return card(`${hasGpus ? "GPU" : "CPU"}-hours by account`,
    hasGpus && legend([[swatch("series-1"), "In use"], [swatch("series-2"), "Held but idle"]]),
    table([
      { label: "Account", cell: accountName },
      { label: "", cell: bar, kind: "wide" },
      { label: "GPU-hours", cell: (usage) => hours(usage.gpu_sec), kind: "number" },
      { label: "Of them idle", cell: (usage) => hours(usage.idle_gpu_sec), kind: "number" },
      { label: "CPU-hours", cell: (usage) => hours(usage.cpu_sec), kind: "number" },
      { label: "Jobs", cell: (usage) => count(usage.jobs), kind: "number" },
    ], accounts),
    total > accounts.length && h("p", { class: "muted" }, `The largest ${accounts.length} of ${count(total)} accounts. sreport lists all.`));
}

/** @param {UsageReply} reply */
function idleCard({ users }) {
  const idle = users.filter((usage) => usage.idle_gpu_sec > 0).slice(0, IDLE_USERS_MAX);
  return card("GPUs held but idle, by user",
    h("p", { class: "muted" }, "Idle time comes from the measured utilization. A GPU that is not measured counts as idle while no step has it."),
    !idle.length ? emptyState("None in this period") : table([
      { label: "User", cell: (usage) => usage.user },
      { label: "Account", cell: accountName },
      { label: "", cell: (usage) => stackedBar([{ share: usage.idle_gpu_sec / idle[0].idle_gpu_sec, color: "series-2" }]), kind: "wide" },
      { label: "Idle GPU-hours", cell: (usage) => hours(usage.idle_gpu_sec), kind: "number" },
      { label: "Of their GPU-hours", cell: (usage) => percent(usage.idle_gpu_sec, usage.gpu_sec), kind: "number" },
    ], idle));
}

/** @returns {View} */
export function usageView() {
  const field = periodField("week");
  const filters = createFilters([field]);
  const title = h("div", {}, heading("Usage"));
  const content = h("div", { class: "view" });
  return {
    title: "Usage",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), content),
    async load(moment) {
      filters.show();
      const period = selectedPeriod(field, moment);
      /** @type {UsageReply} */
      const reply = await get("usage", period);
      update(title, heading("Usage", `${dateTime(period.from * SECOND)} to ${dateTime(moment.usec)}`));
      update(content, totalTiles(reply), accountsCard(reply), reply.capacity.gpu_sec > 0 && idleCard(reply));
    },
  };
}
