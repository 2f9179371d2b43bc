// GPU-hours of a period along the account tree and by day, and who held GPUs without using them.

import { linkWith } from "../address.js";
import { SLOW_REFRESH_MSEC, get } from "../api.js";
import { JOULES_PER_KWH, SECOND, count, dateTime, hours, kilowattHours, percent, toSeconds } from "../format.js";
import { NAMED_PERIODS, divide, isoDate, periodOfDates } from "../ui/calendar.js";
import { columnChart } from "../ui/column_chart.js";
import { downloadCsv } from "../ui/csv.js";
import { button, h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { card, emptyState, errorState, heading, indented, legend, pager, stackedBar, swatch, table, tiles, visibilityNote } from "../ui/parts.js";

const PAGE_SIZE = 200;
const ALL_ROWS = 2 ** 31 - 1;
const IDLE_USERS_MAX = 15;

/** @param {Usage} usage */
const accountName = (usage) => usage.account || "(no account)";

/** @param {string} account */
const accountLink = (account) => h("a", { href: linkWith({ account: account === "root" ? null : account, offset: null }) }, account);

/** @param {UsageReply} reply */
function totalTiles({ allocated, maintenance, capacity, down, has_capacity: hasCapacity, ancestors }) {
  const share = (/** @type {number} */ part, /** @type {number} */ whole) => hasCapacity && whole > 0 && `${percent(part, whole)} of capacity`;
  /** @type {[string, Child, Child?][]} */
  const items = [];
  const { cpu_sec: cpuSec, gpu_sec: gpuSec } = allocated;
  if (capacity.gpu_sec || allocated.gpu_sec) {
    items.push(["GPU-hours allocated", hours(gpuSec), share(gpuSec, capacity.gpu_sec)],
      ["GPU-hours held but idle", hours(allocated.idle_gpu_sec), `${percent(allocated.idle_gpu_sec, gpuSec)} of allocated`]);
  }
  if (capacity.gpu_sec && !ancestors.length) items.push(["GPU-hours down or drained", hours(down.gpu_sec), share(down.gpu_sec, capacity.gpu_sec)]);
  if (allocated.energy_joules) items.push(["GPU energy", `${kilowattHours(allocated.energy_joules)} kWh`]);
  items.push(["CPU-hours allocated", hours(cpuSec), share(cpuSec, capacity.cpu_sec)]);
  if (maintenance.gpu_sec) items.push(["GPU-hours idle in maintenance", hours(maintenance.gpu_sec), "charged, but not allocated"]);
  if (maintenance.cpu_sec) items.push(["CPU-hours idle in maintenance", hours(maintenance.cpu_sec), "charged, but not allocated"]);
  return tiles([...items, ["Runs started", count(allocated.jobs)]]);
}

/** @param {UsageReply} reply @param {ReturnType<divide>} division */
function chartCard(reply, { borders, unit, isDaily }) {
  const [name, series] = reply.charged.gpu_sec > 0 ? ["GPU-hours", reply.gpu_series] : ["CPU-hours", reply.cpu_series];
  const label = (/** @type {number} */ usec) => (isDaily ? isoDate(usec) : isoDate(usec).slice(0, 7));
  return series.some(Boolean) && card(`${name} by ${unit}`,
    columnChart(series.map((value, i) => ({ label: label(borders[i]), value, text: `${hours(value)} ${name}` }))));
}

/** @param {UsageReply} reply */
function treeCard(reply) {
  const { charged } = reply;
  if (!reply.account_count) return card("GPU-hours by account", emptyState("No usage in this period", "No job that you may see ran in it."));
  const hasGpus = charged.gpu_sec > 0;
  const whole = (hasGpus ? charged.gpu_sec : charged.cpu_sec) || 1;
  const bar = (/** @type {Usage} */ usage) => stackedBar([
    { share: (hasGpus ? usage.gpu_sec - usage.idle_gpu_sec : usage.cpu_sec) / whole, color: "busy" },
    { share: usage.idle_gpu_sec / whole, color: "idle" },
  ]);
  /** @type {Column<UsageBranch>} */
  const energy = { label: "GPU energy (kWh)", cell: (usage) => kilowattHours(usage.energy_joules), kind: "number" };
  return h("div", { id: "tree" }, card(`${hasGpus ? "GPU" : "CPU"}-hours by account and user`,
    hasGpus && legend([[swatch("busy"), "In use"], [swatch("idle"), "Held but idle"]]),
    table([
      { label: "Account or user", cell: (row) => indented(row.depth, row.is_user ? row.user : h("strong", {}, accountLink(row.account))) },
      { label: "GPU-hours", cell: (row) => hours(row.gpu_sec), kind: "number" },
      { label: "Of them idle", cell: (row) => hours(row.idle_gpu_sec), kind: "number" },
      ...(charged.energy_joules ? [energy] : []),
      { label: "CPU-hours", cell: (row) => hours(row.cpu_sec), kind: "number" },
      { label: "Runs started", cell: (row) => count(row.jobs), kind: "number" },
      { label: "", cell: bar, kind: "wide" },
    ], reply.tree),
    pager(reply, PAGE_SIZE)));
}

/** @param {UsageReply} reply */
function idleCard({ users }) {
  const idle = users.filter((usage) => usage.idle_gpu_sec > 0).slice(0, IDLE_USERS_MAX);
  return card("GPUs held but idle, by user",
    h("p", { class: "muted" }, "Idle time comes from the measured utilization. A GPU that is not measured counts as idle while no step has it."),
    !idle.length ? emptyState("None in this period") : table([
      { label: "User", cell: (usage) => usage.user },
      { label: "Account", cell: accountName },
      { label: "", cell: (usage) => stackedBar([{ share: usage.idle_gpu_sec / idle[0].idle_gpu_sec, color: "idle" }]), kind: "wide" },
      { label: "Idle GPU-hours", cell: (usage) => hours(usage.idle_gpu_sec), kind: "number" },
      { label: "Of their GPU-hours", cell: (usage) => percent(usage.idle_gpu_sec, usage.gpu_sec), kind: "number" },
    ], idle));
}

/** @param {{from: number, to: number, account: string | null}} query */
async function download(query) {
  /** @type {UsageReply} */
  const { tree, allocated } = await get("usage", { ...query, limit: ALL_ROWS });
  const inHours = (/** @type {number} */ seconds) => Number((seconds / 3600).toFixed(4));
  const inKwh = (/** @type {number | null} */ joules) => (joules ? Number((joules / JOULES_PER_KWH).toFixed(4)) : "");
  const ifMeasured = (/** @type {string | number} */ cell) => (allocated.energy_joules ? [cell] : []);
  downloadCsv(`usage-${isoDate(query.from * SECOND)}-to-${isoDate(query.to * SECOND - 1)}.csv`, [
    ["Account", "Parent account", "User", "GPU-hours", "Idle GPU-hours", "CPU-hours", "Runs started", ...ifMeasured("GPU energy (kWh)")],
    ...tree.map((row) => [row.account, row.is_user ? "" : row.parent, row.user, ...[row.gpu_sec, row.idle_gpu_sec, row.cpu_sec].map(inHours), row.jobs,
      ...ifMeasured(inKwh(row.energy_joules))]),
  ]);
}

/**
 * The period that the address selects, in whole seconds and up to the moment at most. It is null if that leaves nothing.
 * Dates override a named period, and then the name is null.
 * @param {Moment} moment @param {URLSearchParams} params
 */
function chosenPeriod(moment, params) {
  const now = (toSeconds(moment.usec - 1) + 1) * SECOND;
  const name = params.has("from") ? null : params.get("period") || "week";
  const named = name && NAMED_PERIODS.get(name);
  const period = named ? named.around(now) : periodOfDates(params.get("from") || "", params.get("to") || isoDate(now));
  const hasTime = period && period.from < Math.min(period.to, now);
  return { name, period: hasTime ? { from: period.from, to: Math.min(period.to, now) } : null };
}

/** @param {string | null} chosen */
const periodChips = (chosen) => [...NAMED_PERIODS].map(([name, { label }]) => h("a",
  { class: "chip", "aria-current": name === chosen && "true", href: linkWith({ period: name, from: null, to: null, offset: null }) }, label));

/** @param {UsageReply} reply @param {string | null} account @param {Period} period */
function periodHeading({ ancestors }, account, { from, to }) {
  const path = [...ancestors].reverse().map((name) => [accountLink(name), " › "]);
  return heading(["Usage", ancestors.length > 0 && [": ", path, account]],
    `${dateTime(from)} to ${dateTime(to)}, ${Intl.DateTimeFormat().resolvedOptions().timeZone}`);
}

/** @returns {View} */
export function usageView() {
  const [first, last] = [{ name: "from", label: "First day" }, { name: "to", label: "Last day" }].map((field) => ({ ...field, type: "date", initial: "" }));
  const filters = createFilters([first, last]);
  const title = h("div", {}, heading("Usage"));
  const chips = h("nav", { id: "periods", class: "chips", "aria-label": "Periods" });
  const problem = h("div", { hidden: true });
  const content = h("div", { class: "view" });
  /** @type {Parameters<download>[0] | null} */
  let query = null;
  const save = button("Download CSV", () => query && download(query).catch((error) => {
    problem.hidden = false;
    update(problem, errorState(error, false));
  }), { id: "download" });
  filters.element.append(save);
  return {
    title: "Usage",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, chips, filters.element), problem, content),
    refreshMsec: SLOW_REFRESH_MSEC,
    async load(moment, params) {
      const { name, period } = chosenPeriod(moment, params);
      first.initial = period ? isoDate(period.from) : "";
      last.initial = period ? isoDate(period.to - 1) : "";
      filters.show();
      update(chips, periodChips(name));
      problem.hidden = true;
      save.disabled = !period;
      if (!period) {
        update(title, heading("Usage"));
        update(content, h("div", { class: "card" },
          emptyState("No such period", "Choose a period, or a first day that is neither after the last day nor in the future.")));
        return;
      }
      const division = divide(period);
      query = { from: toSeconds(period.from), to: toSeconds(period.to), account: params.get("account") };
      /** @type {UsageReply} */
      const reply = await get("usage", { ...query, offset: params.get("offset"), series: division.borders.map(toSeconds).join(",") });
      update(title, periodHeading(reply, query.account, period));
      update(content, reply.warnings.map(({ description }) => h("p", { class: "notice warn" }, description)),
        totalTiles(reply), chartCard(reply, division), treeCard(reply), reply.allocated.gpu_sec > 0 && idleCard(reply), visibilityNote());
    },
  };
}
