// Links between the views. They keep the moment, unless they are about another one.

import { atEntry, linkTo, linkWith } from "../address.js";
import { dateTime } from "../format.js";
import { h } from "./dom.js";

/**
 * A task is named by its index, because its job ID may be that of the whole array. Of several tasks, this is the first.
 * @param {number} id @param {string} label @param {Params} params
 */
export function jobAddress(id, label, params = {}) {
  const task = /^(\d+)_\[?(\d+)/.exec(label);
  return linkTo(`/job/${task ? `${task[1]}_${task[2]}` : id}`, params);
}

/** @param {number} id @param {string} label @param {Params} params */
export const jobLink = (id, label = String(id), params = {}) => h("a", { href: jobAddress(id, label, params) }, label);

/**
 * One node has a page, and several have a timeline.
 * @param {string} hostlist
 */
export const nodesAddress = (hostlist) => (
  /[[,]/.test(hostlist) ? linkTo("/timeline", { nodes: hostlist }) : linkTo(`/node/${encodeURIComponent(hostlist)}`));

/** @param {string} hostlist */
export const nodesLink = (hostlist) => h("a", { href: nodesAddress(hostlist) }, hostlist);

/** @param {number} pos @param {number} usec @param {string} label @param {number | null} job whose events to include */
export const entryLink = (pos, usec, label = `@${pos}`, job = null) => h("a", { href: linkTo("/event", { at: atEntry(pos, usec), job }) }, label);

/**
 * Sets the open view to a log entry.
 * @param {number} pos @param {number} usec
 */
export const momentLink = (pos, usec) => h("a", { href: linkWith({ at: atEntry(pos, usec) }), title: "Go to this moment" }, dateTime(usec));
