// The buttons that act on jobs and nodes. They have no listeners of their own, so that a refresh can keep or replace them.

import { current } from "../address.js";
import { familyOf, isService } from "../names.js";
import { allowedActions, allowedNodeActions, me } from "../rights.js";
import { showResult } from "./dialogs.js";
import { h } from "./dom.js";
import { actOnJob } from "./job_actions.js";
import { actOnNode } from "./node_actions.js";

/** Nobody has read a button that came under the pointer so recently. */
const READING_MSEC = 500;

/**
 * The pending tasks of an array share a row, whose list of tasks may be cut short. Its buttons act on the whole array, as do those of a group.
 * @param {Job} job @returns {{kind: string, id: string}}
 */
function subjectOf(job) {
  if (job.group ? !job.service : job.id.includes("_[")) return { kind: "array", id: familyOf(job) };
  if (job.id.includes("+")) return { kind: "heterogeneous job", id: job.id.split("+")[0] };
  return { kind: isService(job) ? "service" : "job", id: job.id };
}

/** @param {Job} job @param {JobAction[]} actions */
export function actionButtons(job, actions = allowedActions(job)) {
  if (current().params.get("at")) return null;
  const { kind, id } = subjectOf(job);
  const isPending = job.waiting && kind !== "array" && kind !== "service";
  return h("div", { class: "actions" }, actions.map((action) => h("button", {
    type: "button", "data-action": action, "data-job": id, "data-kind": kind, "data-pending": String(isPending),
    "aria-label": `${action} ${action === "Rerun" ? "the failed tasks of " : ""}${kind} ${id}`,
  }, action === "Rerun" ? "Rerun failed tasks" : [action, kind === "array" && " array"])));
}

/** @param {NodeReply["node"]} node */
export const nodeButtons = (node) => !current().params.get("at") && h("div", { class: "actions" }, allowedNodeActions(node).map((action) => h("button",
  { type: "button", "data-action": action, "data-node": node.name, "aria-label": `${action} node ${node.name}` }, action)));

/** @param {string} node @param {number[]} gpus @param {NodeAction} action @param {string} reason is proposed */
export function gpuButton(node, gpus, action, reason = "") {
  const label = `${action} GPU ${gpus.join(",")}`;
  return me.isAdministrator && !current().params.get("at") && h("div", { class: "actions" }, h("button", {
    type: "button", "data-action": action, "data-node": node, "data-gpus": gpus.join(","), "data-reason": reason, "aria-label": `${label} of node ${node}`,
  }, label));
}

/**
 * Gives a function that tells whether a refresh has just put another button under the resting pointer.
 * @param {HTMLElement} parent
 */
function watchPointer(parent) {
  /** @type {{x: number, y: number, label: string | null, changedMsec: number} | null} */
  let pointer = null;
  const labelOf = (/** @type {EventTarget | null} */ target) => (target instanceof HTMLButtonElement ? target.getAttribute("aria-label") : null);
  parent.addEventListener("pointermove", ({ clientX: x, clientY: y, target }) => {
    pointer = { x, y, label: labelOf(target), changedMsec: -Infinity };
  });
  new MutationObserver(() => {
    if (!pointer || !pointer.label) return;
    const label = labelOf(document.elementFromPoint(pointer.x, pointer.y));
    if (label && label !== pointer.label) Object.assign(pointer, { label, changedMsec: performance.now() });
  }).observe(parent, { childList: true, subtree: true });
  return () => pointer !== null && performance.now() - pointer.changedMsec < READING_MSEC;
}

/** @param {HTMLButtonElement} pressed */
async function perform(pressed) {
  const label = pressed.getAttribute("aria-label") || "";
  try {
    await (pressed.dataset.node ? actOnNode(pressed.dataset, label) : actOnJob(pressed.dataset, label));
  } catch (error) {
    showResult(`${label}: ${/** @type {Error} */ (error).message}`, true);
  }
}

/**
 * One action runs at a time, and the second click of a double click is none.
 * @param {HTMLElement} parent @param {() => void} refresh
 */
export function listenForActions(parent, refresh) {
  const hasJustChanged = watchPointer(parent);
  /** @type {string | null} */
  let running = null;
  parent.addEventListener("click", async ({ target, detail: clicks }) => {
    if (!(target instanceof HTMLButtonElement) || !target.dataset.action || clicks > 1) return;
    if (running) {
      showResult(`${running}: still waiting for the cluster.`);
    } else if (clicks === 1 && hasJustChanged()) {
      showResult("The button changed just as you clicked, so nothing was done.", true);
    } else {
      running = target.getAttribute("aria-label");
      parent.classList.add("acting");
      await perform(target);
      parent.classList.remove("acting");
      running = null;
      refresh();
    }
  });
}
