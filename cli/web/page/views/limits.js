// The limits of the user's associations, of the accounts above them, and of their QOS.

import { getIfAllowed } from "../api.js";
import { MINUTE, count, duration, memory } from "../format.js";
import { me } from "../rights.js";
import { h } from "../ui/dom.js";
import { card, table } from "../ui/parts.js";

/** @typedef {{owner: string, values: string[][]}} Limits */
/** @typedef {{account: string, parent_account: string, user: string, partition: string, qos: string[], max: object}} Association */
/** @typedef {{type: string, name: string, count: number}} Tres */

// The names in sacctmgr, and the paths below "max" in the REST API.
const GROUP_LIMITS = {
  GrpTRES: "tres.total", GrpTRESMins: "tres.group.minutes", GrpTRESRunMins: "tres.group.active",
  GrpJobs: "jobs.per.count", GrpSubmitJobs: "jobs.per.submitted", GrpWall: "per.account.wall_clock",
};
const USER_LIMITS = {
  ...GROUP_LIMITS, MaxJobs: "jobs.active", MaxSubmitJobs: "jobs.total", MaxWall: "jobs.per.wall_clock",
  MaxTRES: "tres.per.job", MaxTRESPerNode: "tres.per.node", MaxTRESMins: "tres.minutes.per.job",
};
const QOS_LIMITS = {
  GrpTRES: "tres.total", GrpJobs: "active_jobs.count", MaxWall: "wall_clock.per.job", MaxTRES: "tres.per.job",
  MaxTRESPerNode: "tres.per.node", MaxTRESPerUser: "tres.per.user", MaxTRESPerAccount: "tres.per.account",
  MaxJobsPerUser: "jobs.active_jobs.per.user", MaxJobsPerAccount: "jobs.active_jobs.per.account",
  MaxSubmitJobsPerUser: "jobs.per.user", MaxSubmitJobsPerAccount: "jobs.per.account",
};

/** @param {Tres} tres */
const tresText = ({ type, name, count: amount }) => `${name ? `${type}/${name}` : type}=${type === "mem" ? memory(amount) : count(amount)}`;

/** @param {any} max @param {string} path @returns {string} empty if there is no limit */
function limitText(max, path) {
  /** @type {Tres[] | OptionalNumber | undefined} */
  const value = path.split(".").reduce((object, key) => object && object[key], max);
  if (Array.isArray(value)) return value.map(tresText).join(", ");
  if (!value || !value.set || value.infinite) return "";
  return path.includes("wall_clock") ? duration(value.number * MINUTE) : count(value.number);
}

/** @param {string} owner @param {object} max @param {Record<string, string>} paths @returns {Limits} */
const limitsOf = (owner, max, paths) => (
  { owner, values: Object.entries(paths).map(([name, path]) => [name, limitText(max, path)]).filter(([, text]) => text) });

/** @param {string} list @param {Record<string, string | null>} query @returns {Promise<any[]>} */
async function load(list, query) {
  const reply = await getIfAllowed(`/slurmdb/v0.0.41/${list}`, query);
  return reply ? reply[list] : [];
}

/** @param {Association[]} own @param {string | null} at */
async function loadAccounts(own, at) {
  /** @type {Map<string, Association>} */
  const accounts = new Map();
  for (let names = own.map(({ account }) => account); names.length;) {
    const found = (await load("associations", { at, account: names.join(",") })).filter(({ user }) => !user);
    for (const row of found) accounts.set(row.account, row);
    names = found.map((row) => row.parent_account).filter((name) => name && !accounts.has(name));
  }
  return [...accounts.values()];
}

/**
 * The names of the user's accounts, and of those above them.
 * @param {string | null} at
 */
export async function loadAccountNames(at) {
  /** @type {Association[]} */
  const own = await load("associations", { at, user: me.user });
  return new Set([...own, ...await loadAccounts(own, at)].map(({ account }) => account));
}

/** @param {string | null} at @returns {Promise<Limits[]>} */
export async function loadLimits(at) {
  /** @type {Association[]} */
  const own = await load("associations", { at, user: me.user });
  if (!own.length) return [];
  const [accounts, qos] = await Promise.all([loadAccounts(own, at), load("qos", { at })]);
  return [
    ...own.map((row) => limitsOf(`You in ${row.account}${row.partition ? `, partition ${row.partition}` : ""}`, row.max, USER_LIMITS)),
    ...accounts.map((row) => limitsOf(`Account ${row.account}`, row.max, GROUP_LIMITS)),
    ...qos.filter(({ name }) => own.some((row) => row.qos.includes(name))).map((row) => limitsOf(`QOS ${row.name}`, row.limits.max, QOS_LIMITS)),
  ].filter(({ values }) => values.length);
}

/** @param {Limits[]} rows */
export const limitsCard = (rows) => rows.length > 0 && h("div", { id: "limits" }, card("Your limits", table([
  { label: "Applies to", cell: (row) => row.owner },
  { label: "Limits", kind: "wide",
    cell: (row) => row.values.map(([name, text]) => h("span", { class: "setting" }, h("span", { class: "muted" }, `${name} `), text)) },
], rows)));
