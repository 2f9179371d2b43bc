// What the buttons of jobs do. Each says afterwards what has happened.

import { linkTo } from "../address.js";
import { get, request } from "../api.js";
import { ask, showResult } from "./dialogs.js";
import { h } from "./dom.js";

/** @typedef {{id: string, kind: string, name: string, label: string}} Subject its name is such as "Array 12", and the label is the button's */

/** @param {string} id */
const pathOf = (id) => `/slurm/v0.0.41/job/${encodeURIComponent(id)}`;

/** @param {string} id @returns {Promise<Job>} */
const loadJob = async (id) => (await get(`job/${encodeURIComponent(id)}`)).job;

/**
 * scontrol hold also accepts a running job, and holds it only after a requeue. The button was for a pending one.
 * @param {Subject} subject
 */
async function hold({ id, kind, name }) {
  if (kind !== "array" && !(await loadJob(id)).waiting) {
    showResult(`${name} is no longer pending, so it was not held.`, true);
    return;
  }
  await request("POST", pathOf(id), {}, { hold: true });
  if (kind === "array") showResult(`${name} is held. Tasks that have started go on.`);
  else if ((await loadJob(id)).waiting) showResult(`${name} is held.`);
  else showResult(`${name} started before the hold arrived, and goes on. It is held if it is requeued.`, true);
}

/** @param {Subject} subject */
async function release({ id, name }) {
  await request("POST", pathOf(id), {}, { hold: false });
  showResult(`${name} is released.`);
}

/** @param {Subject} subject */
async function cancel({ id, name, label }) {
  if (await ask(`${label}?`, "All its running tasks are stopped, and unsaved work is lost.", ["Keep", label]) !== label) return;
  /** @type {Reply} */
  const { warnings } = await request("DELETE", pathOf(id));
  if (warnings.length) showResult(`${name}: ${warnings[0].description}`, true);
  else showResult(`${name} is cancelled.`);
}

/** @param {Subject} subject */
async function rerun({ id, label }) {
  const effect = "They are submitted as a new array with the same indexes, script and options, and see this array's ID and size. "
    + "Pending jobs that depend on this array then wait for the new one.";
  if (await ask(`${label}?`, effect, ["Leave them", "Rerun"]) !== "Rerun") return;
  /** @type {RerunReply} */
  const { array, complete, report } = await request("POST", `rerun/${id}`);
  showResult([report, h("a", { href: linkTo(`/array/${array}`) }, `Open array ${array}`)], !complete);
}

/** @type {Record<string, (subject: Subject) => Promise<void>>} */
const ACTIONS = { Hold: hold, Release: release, Cancel: cancel, Rerun: rerun };

/** @param {DOMStringMap} data of the button @param {string} label */
export const actOnJob = ({ action = "", job: id = "", kind = "" }, label) => (
  ACTIONS[action]({ id, kind, name: `${kind[0].toUpperCase()}${kind.slice(1)} ${id}`, label }));
