// Questions to the user, and the result of what the user has done.

import { button, h } from "./dom.js";

const RESULT_MSEC = 8000;

/** @param {HTMLDialogElement} dialog @returns {Promise<string>} its return value */
export function showDialog(dialog) {
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => {
    dialog.remove();
    resolve(dialog.returnValue);
  }));
}

/**
 * Resolves to the chosen label; to "" after Escape. The first choice has the focus.
 * @param {string} title @param {Child} text @param {string[]} choices @returns {Promise<string>}
 */
export function ask(title, text, choices) {
  const dialog = h("dialog", { class: "card", "aria-label": title }, h("h2", {}, title), h("p", {}, text));
  dialog.append(h("div", { class: "actions" }, choices.map((label, i) => button(label, () => dialog.close(label), { class: i > 0 && "primary" }))));
  return showDialog(dialog);
}

/** It exists before its text does, so that screen readers announce the text. */
export const resultArea = h("div", { id: "outcome", role: "status" });

/**
 * A warning stays until it is closed.
 * @param {Child} text @param {boolean} isWarning
 */
export function showResult(text, isWarning = false) {
  const notice = h("div", { class: `notice ${isWarning ? "warn" : ""}` }, h("p", {}, text));
  if (isWarning) notice.append(button("Close", () => notice.remove(), { class: "quiet" }));
  else setTimeout(() => notice.remove(), RESULT_MSEC);
  resultArea.replaceChildren(notice);
}
