// What the buttons of jobs do. Each says afterwards what has happened.

import { linkTo } from "../address.js";
import { get, request } from "../api.js";
import { ask, showResult } from "./dialogs.js";
import { h } from "./dom.js";

/**
 * @typedef {object} Subject
 * @property {string} id
 * @property {string} kind
 * @property {string} name such as "Array 12"
 * @property {string} label that of the button
 * @property {boolean} isPending whether it was shown as a single pending job
 */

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
function effectOfCancel({ kind, isPending }) {
  if (kind === "array") return "Its pending tasks leave the queue. Any that run are stopped, and their unsaved work is lost.";
  if (kind === "service") return "All its replicas are stopped, and no new ones start.";
  return isPending ? "It is not running, so it only leaves the queue." : "It is stopped, and unsaved work is lost.";
}

/** @param {Subject} subject */
async function cancel(subject) {
  const { id, name, label } = subject;
  if (await ask(`${label}?`, effectOfCancel(subject), ["Keep", label]) !== label) return;
  if (subject.isPending && !(await loadJob(id)).waiting) {
    showResult(`${name} is no longer pending, so it was not cancelled.`, true);
    return;
  }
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
export const actOnJob = ({ action = "", job: id = "", kind = "", pending }, label) => (
  ACTIONS[action]({ id, kind, name: `${kind[0].toUpperCase()}${kind.slice(1)} ${id}`, label, isPending: pending === "true" }));
