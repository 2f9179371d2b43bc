// What the user may do, so that the page offers nothing else. The controllers check every request themselves.

import { get } from "./api.js";

const OPERATOR_VIEWS = ["whatif", "audit"];

/** `accounts` are those that the user coordinates. */
export const me = { user: "", isSuperuser: false, isAdministrator: false, isOperator: false, accounts: new Set() };

export async function loadRights() {
  const { user, superuser } = await get("whoami");
  /** @type {UsersReply} */
  const { users } = await get(`/slurmdb/v0.0.41/user/${encodeURIComponent(user)}`).catch((error) => {
    if (error.isTransient) throw error;
    return { users: [] };
  });
  me.user = user;
  me.isSuperuser = superuser;
  me.isAdministrator = superuser || users.some((record) => record.administrator_level.includes("Administrator"));
  me.isOperator = superuser || users.some((record) => record.administrator_level.some((level) => /^(Operator|Administrator)$/.test(level)));
  me.accounts = new Set(users.flatMap((record) => record.coordinators.map(({ name }) => name)));
}

/** @param {string} view */
export const mayOpen = (view) => me.isOperator || !OPERATOR_VIEWS.includes(view);

/** @param {Job} job */
export const mayReadScript = (job) => me.isSuperuser || job.user === me.user;

/** @param {Job} job */
export const mayRerun = (job) => me.isAdministrator || job.user === me.user;

/** @param {Job} job @returns {JobAction[]} */
export function allowedActions(job) {
  const { group } = job;
  const isArray = group && !job.service;
  const isActive = isArray ? group.running + group.pending > 0 : !job.end_usec && job.state !== "COMPLETING";
  if (!isActive || !(me.isOperator || me.accounts.has(job.account) || job.user === me.user)) return [];
  /** @type {JobAction[]} */
  const actions = [];
  if (isArray ? group.pending > group.held : job.waiting && job.priority) actions.push("Hold");
  if ((isArray ? group.held > 0 : job.waiting && !job.priority) && (me.isOperator || !job.held_by_admin)) actions.push("Release");
  return [...actions, "Cancel"];
}

/** @param {NodeReply["node"]} node @returns {NodeAction[]} */
export function allowedNodeActions({ state }) {
  const words = state.split("+");
  if (!me.isAdministrator || words.includes("FUTURE")) return [];
  return words.some((word) => ["DRAIN", "DOWN", "FAIL"].includes(word)) ? ["Resume"] : ["Drain"];
}
