// The quotas and budgets that apply to the user's jobs.

import { getIfAllowed } from "../api.js";
import { hours } from "../format.js";
import { h } from "../ui/dom.js";
import { stackedBar } from "../ui/parts.js";
import { loadAccountNames } from "./limits.js";
import { amount, loadQuotas } from "./shares.js";

const RESOURCES = new Map([["gres/gpu", "GPU"], ["cpu", "CPU"], ["mem", "memory"]]);

/** @param {string} tres */
const resource = (tres) => RESOURCES.get(tres) || tres;

/** @param {string} label @param {string} value @param {string} remark @param {number} share that is used */
const tile = (label, value, remark, share) => h("div", { class: "card" }, h("dt", {}, label),
  h("dd", {}, h("strong", {}, value), " ", h("span", { class: "muted" }, remark),
    stackedBar([{ share: Math.min(share, 1), color: share >= 1 ? "drained" : "busy" }])));

/** @param {Quota} quota */
function quotaTile(quota) {
  const { account, tres, effective, used, borrowed } = quota;
  const label = `Quota of ${account}: ${resource(tres)}`;
  if (used === null) return tile(label, amount(quota, effective), "(its use is private)", 0);
  return tile(label, `${amount(quota, used)} of ${amount(quota, effective)}`, borrowed ? `in use, ${amount(quota, borrowed)} borrowed` : "in use",
    used / effective);
}

/** @param {Budget} budget */
function budgetTitle({ account, user, qos, partition }) {
  if (qos) return `Budget of QOS ${qos}`;
  return user ? `Your budget in ${account}${partition ? ` on partition ${partition}` : ""}` : `Budget of ${account}`;
}

/** @param {string} tres */
function budgetUnit(tres) {
  if (tres === "wall") return "job";
  return tres === "mem" ? "MiB" : resource(tres);
}

/** @param {Budget} budget */
function budgetTile(budget) {
  const { limit_minutes: limit, left_minutes: left } = budget;
  return tile(`${budgetTitle(budget)}: ${budgetUnit(budget.tres)}-hours`,
    `${hours(60 * left)} left`, `of ${hours(60 * limit)}`, limit ? 1 - left / limit : 1);
}

/** @param {string | null} at @returns {Promise<{quotas: Quota[], budgets: Budget[]}>} */
export async function loadAllowances(at) {
  const [quotas, reply] = await Promise.all([loadQuotas(at), getIfAllowed("budget", { at })]);
  const accounts = quotas.length ? await loadAccountNames(at) : new Set();
  return { quotas: quotas.filter(({ account }) => accounts.has(account)), budgets: reply ? reply.budgets : [] };
}

/** @param {{quotas: Quota[], budgets: Budget[]}} allowances */
export const allowanceTiles = ({ quotas, budgets }) => quotas.length + budgets.length > 0 && h("dl", { class: "tiles allowances" },
  quotas.map(quotaTile), budgets.map(budgetTile));
