// Actions on jobs and nodes. The buttons have no listeners of their own, so that a refresh can keep or replace them.

import { current } from "../address.js";
import { request } from "../api.js";
import { familyOf, isService } from "../names.js";
import { allowedActions, allowedNodeActions, me } from "../rights.js";
import { button, h } from "./dom.js";

/**
 * The pending tasks of an array share a row, whose list of tasks may be cut short. Its buttons act on the whole array, as do those of a group.
 * @param {Job} job
 */
export function actionButtons(job) {
  if (current().params.get("at")) return null;
  const isArray = job.group ? !job.service : job.id.includes("_[");
  const id = isArray ? familyOf(job) : job.id;
  const subject = `${isArray ? "array" : isService(job) ? "service" : "job"} ${id}`;
  return h("div", { class: "actions" }, allowedActions(job).map((action) => h("button",
    { type: "button", "data-action": action, "data-job": id, "aria-label": `${action} ${subject}` }, action, isArray && " array")));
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

/** @param {HTMLDialogElement} dialog @returns {Promise<string>} its return value */
function showDialog(dialog) {
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => {
    dialog.remove();
    resolve(dialog.returnValue);
  }));
}

/**
 * Resolves to the chosen label; to "" after Escape. The first choice has the focus.
 * @param {string} title @param {string} text @param {string[]} choices @returns {Promise<string>}
 */
export function ask(title, text, choices) {
  const dialog = h("dialog", { class: "card", "aria-label": title }, h("h2", {}, title), h("p", {}, text));
  dialog.append(h("div", { class: "actions" }, choices.map((label, i) => button(label, () => dialog.close(label), { class: i > 0 && "primary" }))));
  return showDialog(dialog);
}

/**
 * Resolves to "" if the user declines.
 * @param {string} label @param {string} effect @param {string} proposed
 */
function askForReason(label, effect, proposed) {
  const input = h("input", { name: "reason", value: proposed, required: true, pattern: ".*\\S.*", autocomplete: "off" });
  const dialog = h("dialog", { class: "card", "aria-label": label });
  const form = h("form", { class: "view" }, h("h2", {}, `${label}?`), h("p", {}, effect),
    h("label", { class: "field" }, "Reason", input),
    h("div", { class: "actions" }, button("Keep in service", () => dialog.close("")), h("button", { class: "primary" }, "Drain")));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    dialog.close(input.value.trim());
  });
  dialog.append(form);
  return showDialog(dialog);
}

/** @param {string} action @param {string} job @param {string} label */
async function actOnJob(action, job, label) {
  const path = `/slurm/v0.0.41/job/${encodeURIComponent(job)}`;
  if (action !== "Cancel") await request("POST", path, {}, { hold: action === "Hold" });
  else if (await ask(`${label}?`, "All its running tasks are stopped, and unsaved work is lost.", ["Keep", label]) === label) await request("DELETE", path);
}

/** @param {DOMStringMap} data of the button; without `gpus` it acts on the whole node @param {string} label */
async function actOnNode({ action, node = "", gpus, reason: proposed = "" }, label) {
  const path = `/slurm/v0.0.41/node/${encodeURIComponent(node)}`;
  if (action === "Drain") {
    const effect = gpus ? "A job that holds it goes on, and the node's other GPUs stay in use." : "Its jobs go on, and no new ones start there.";
    const reason = await askForReason(label, effect, proposed);
    if (reason) await request("POST", path, {}, { state: ["DRAIN"], reason, gpus });
  } else if (await ask(`${label}?`, "Jobs can then start there at once.", ["Keep out of service", "Resume"]) === "Resume") {
    await request("POST", path, {}, { state: ["RESUME"], gpus });
  }
}

/** @param {HTMLButtonElement} pressed */
async function perform(pressed) {
  const { action = "", job = "", node } = pressed.dataset;
  const label = pressed.getAttribute("aria-label") || "";
  try {
    await (node ? actOnNode(pressed.dataset, label) : actOnJob(action, job, label));
  } catch (error) {
    await ask(`${label}: the request failed`, /** @type {Error} */ (error).message, ["Close"]);
  }
}

/** @param {HTMLElement} parent @param {() => void} refresh */
export function listenForActions(parent, refresh) {
  parent.addEventListener("click", ({ target }) => {
    if (target instanceof HTMLButtonElement && target.dataset.action) perform(target).then(refresh);
  });
}
