// Actions on jobs and nodes. The buttons have no listeners of their own, so that a refresh can keep or replace them.

import { current } from "../address.js";
import { request } from "../api.js";
import { allowedActions, allowedNodeActions } from "../rights.js";
import { button, h } from "./dom.js";

/**
 * The pending tasks of an array share a row, whose list of tasks may be cut short. Its buttons act on the whole array.
 * @param {Job} job
 */
export function actionButtons(job) {
  if (current().params.get("at")) return null;
  const [id, tasks] = job.id.split("_[");
  const subject = `${tasks ? "all tasks of array" : "job"} ${id}`;
  return h("div", { class: "actions" }, allowedActions(job).map((action) => h("button",
    { type: "button", "data-action": action, "data-job": id, "aria-label": `${action} ${subject}` }, action, tasks && " array")));
}

/** @param {NodeReply["node"]} node */
export const nodeButtons = (node) => !current().params.get("at") && h("div", { class: "actions" }, allowedNodeActions(node).map((action) => h("button",
  { type: "button", "data-action": action, "data-node": node.name, "aria-label": `${action} node ${node.name}` }, action)));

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
 * @param {string} label
 */
function askForReason(label) {
  const input = h("input", { name: "reason", required: true, pattern: ".*\\S.*", autocomplete: "off" });
  const dialog = h("dialog", { class: "card", "aria-label": label });
  const form = h("form", { class: "view" }, h("h2", {}, `${label}?`), h("p", {}, "Its jobs go on, and no new ones start there."),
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
  else if (await ask(`${label}?`, "Running tasks are stopped, and unsaved work is lost.", ["Keep", label]) === label) await request("DELETE", path);
}

/** @param {string} action @param {string} node @param {string} label */
async function actOnNode(action, node, label) {
  const path = `/slurm/v0.0.41/node/${encodeURIComponent(node)}`;
  if (action === "Drain") {
    const reason = await askForReason(label);
    if (reason) await request("POST", path, {}, { state: ["DRAIN"], reason });
  } else if (await ask(`${label}?`, "Jobs can then start there at once.", ["Keep out of service", "Resume"]) === "Resume") {
    await request("POST", path, {}, { state: ["RESUME"] });
  }
}

/** @param {HTMLButtonElement} pressed */
async function perform(pressed) {
  const { action = "", job = "", node } = pressed.dataset;
  const label = pressed.getAttribute("aria-label") || "";
  try {
    await (node ? actOnNode(action, node, label) : actOnJob(action, job, label));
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
