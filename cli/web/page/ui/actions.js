// Cancel, hold and release. The buttons have no listeners of their own, so that a refresh can keep or replace them.

import { current } from "../address.js";
import { request } from "../api.js";
import { allowedActions } from "../rights.js";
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

/**
 * Resolves to the chosen label; to "" after Escape. The first choice has the focus.
 * @param {string} title @param {string} text @param {string[]} choices @returns {Promise<string>}
 */
function ask(title, text, choices) {
  const dialog = h("dialog", { class: "card", "aria-label": title }, h("h2", {}, title), h("p", {}, text));
  dialog.append(h("div", { class: "actions" }, choices.map((label, i) => button(label, () => dialog.close(label), { class: i > 0 && "primary" }))));
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => {
    dialog.remove();
    resolve(dialog.returnValue);
  }));
}

/** @param {HTMLButtonElement} pressed */
async function perform(pressed) {
  const { action, job = "" } = pressed.dataset;
  const label = pressed.getAttribute("aria-label") || "";
  const path = `/slurm/v0.0.41/job/${encodeURIComponent(job)}`;
  try {
    if (action !== "Cancel") await request("POST", path, {}, { hold: action === "Hold" });
    else if (await ask(`${label}?`, "Running tasks are stopped, and unsaved work is lost.", ["Keep", label]) === label) await request("DELETE", path);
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
