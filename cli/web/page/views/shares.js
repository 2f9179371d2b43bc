// Fair share: what accounts and users are entitled to, and what they have used.

import { SLOW_REFRESH_MSEC, get, getIfAllowed } from "../api.js";
import { NONE, count, hours } from "../format.js";
import { me } from "../rights.js";
import { h, update } from "../ui/dom.js";
import { createFilters } from "../ui/filters.js";
import { nodesLink } from "../ui/links.js";
import { emptyState, heading, indented, pager, table } from "../ui/parts.js";

const PAGE_SIZE = 100;

/** @param {number} value from 0 to 1 */
const share = (value) => `${(100 * value).toFixed(1)}%`;

/** @param {Share} row */
const isUser = (row) => row.type.includes("USER");

/** @param {Share} row */
function sharesText({ shares }) {
  if (shares.infinite) return "parent";
  return shares.set ? count(shares.number) : NONE;
}

/** @param {Share[]} all parents come before their children @param {number} offset */
function shareTable(all, offset) {
  /** @type {Map<string, number>} */
  const depths = new Map();
  const depthOf = (/** @type {Share} */ row) => (depths.has(row.parent) ? Number(depths.get(row.parent)) + 1 : 0);
  for (const row of all) if (!isUser(row)) depths.set(row.name, depthOf(row));
  return table([
    {
      label: "Account or user",
      cell: (row) => indented(depthOf(row), isUser(row) ? row.name : h("strong", {}, row.name), row.partition && ` in ${row.partition}`),
    },
    { label: "Fair-share factor", cell: (row) => (isUser(row) ? row.fairshare.factor.toFixed(3) : NONE), kind: "number" },
    { label: "Shares", cell: sharesText, kind: "number" },
    { label: "Entitled to", cell: (row) => (row.shares_normalized.set ? share(row.shares_normalized.number) : NONE), kind: "number" },
    { label: "Has used", cell: (row) => share(row.effective_usage), kind: "number" },
    { label: "Decayed billing hours", cell: (row) => hours(row.usage), kind: "number" },
  ], all.slice(offset, offset + PAGE_SIZE));
}

/** @param {Quota} row @param {number | null} value null if it is private */
export function amount({ tres }, value) {
  if (value === null) return NONE;
  return tres === "mem" ? `${count(value)} MiB` : count(value);
}

/** @param {Quota[]} quotas */
function quotaCard(quotas) {
  return h("section", { id: "quotas", class: "card" }, table([
    { label: "Account", cell: (row) => h("strong", {}, row.account) },
    { label: "Resource", cell: (row) => row.tres },
    { label: "Quota", cell: (row) => amount(row, row.quota), kind: "number" },
    { label: "Effective", cell: (row) => amount(row, row.effective), kind: "number" },
    { label: "In use", cell: (row) => amount(row, row.used), kind: "number" },
    { label: "Borrowed", cell: (row) => amount(row, row.borrowed), kind: "number" },
    { label: "Lent", cell: (row) => amount(row, row.lent), kind: "number" },
    { label: "Home nodes", cell: (row) => (row.homes ? nodesLink(row.homes) : NONE), kind: "text" },
  ], quotas.slice(0, PAGE_SIZE)),
  quotas.length > PAGE_SIZE && h("p", { class: "muted" }, `${count(quotas.length - PAGE_SIZE)} more quotas; filter by account to see them.`));
}

/** @param {string | null} at @returns {Promise<Quota[]>} */
export const loadQuotas = (at) => get("quotas", { at }).then(({ quotas }) => quotas);

/**
 * The quotas of the accounts among SHARES, in their order.
 * @param {string | null} at @param {Share[]} shares
 */
async function quotasOf(at, shares) {
  /** @type {Map<string, number>} */
  const places = new Map();
  for (const row of shares) {
    const account = isUser(row) ? row.parent : row.name;
    if (!places.has(account)) places.set(account, places.size);
  }
  const quotas = await loadQuotas(at);
  return quotas.filter(({ account }) => places.has(account)).sort((a, b) => Number(places.get(a.account)) - Number(places.get(b.account)));
}

/**
 * The accounts that the user works in or coordinates. Operators get all by default.
 * @param {string | null} at
 */
async function ownAccounts(at) {
  /** @type {{associations: {account: string}[]} | null} */
  const own = me.isOperator ? null : await getIfAllowed("/slurmdb/v0.0.41/associations", { at, user: me.user });
  return own ? [...new Set([...own.associations.map(({ account }) => account), ...me.accounts])].join(",") : "";
}

/** @returns {View} */
export function sharesView() {
  const filters = createFilters([
    { name: "account", label: "Account", placeholder: me.isOperator ? "all" : "yours" },
    { name: "user", label: "User", placeholder: "all" },
  ]);
  const list = h("section", { id: "shares", class: "card" });
  const quotaArea = h("div", { hidden: true });
  const title = heading("Fair share", "Who has used less than they are entitled to gets a higher factor, and so a higher priority.");
  return {
    title: "Fair share",
    element: h("div", { class: "view" }, h("div", { class: "title-row" }, title, filters.element), quotaArea, list),
    refreshMsec: SLOW_REFRESH_MSEC,
    async load({ at }, params) {
      filters.show();
      const accounts = params.get("account") || await ownAccounts(at);
      /** @type {{shares: {shares: Share[]}}} */
      const { shares: { shares } } = await get("/slurm/v0.0.41/shares", { at, accounts, users: params.get("user") });
      const quotas = await quotasOf(at, shares);
      quotaArea.hidden = !quotas.length;
      update(quotaArea, quotas.length > 0 && quotaCard(quotas));
      const asked = Number(params.get("offset"));
      const offset = asked > 0 && asked < shares.length ? asked : 0;
      update(list, shares.length ? shareTable(shares, offset) : emptyState("No matching account that you may see"),
        pager({ offset, total: shares.length }, PAGE_SIZE));
    },
  };
}
