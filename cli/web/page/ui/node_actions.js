// What the buttons of nodes and GPUs do. Each says afterwards what has happened.

import { get, request } from "../api.js";
import { count, plural } from "../format.js";
import { isDown } from "../gpus.js";
import { loadSuspects } from "../suspect_list.js";
import { ask, showDialog, showResult } from "./dialogs.js";
import { button, h } from "./dom.js";

const SUSPECTS_MSEC = 300000;

/** @param {string} name @returns {Promise<NodeReply>} */
const loadNode = (name) => get(`node/${encodeURIComponent(name)}`);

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

/**
 * What speaks against resuming a node or its GPUs, as sentences.
 * @param {string} name @param {number[]} gpus none for the whole node
 */
async function findDoubts(name, gpus) {
  const { node, meta } = await loadNode(name);
  const { suspects } = await loadSuspects({ at: null, usec: meta.as_of.now_usec }, SUSPECTS_MSEC);
  const isResumed = (/** @type {number} */ index) => !gpus.length || gpus.includes(index);
  return [
    ...suspects.filter((suspect) => suspect.node === name && (!suspect.gpus.length || suspect.gpus.some(isResumed))).map((suspect) => (
      `${suspect.gpus.length ? `GPU ${suspect.gpus.join(", ")}` : "The node"} is still suspect: `
      + `${count(suspect.failures)} of ${plural(suspect.runs, "run")} failed on it. `)),
    ...node.gpu_devices.map(({ fault }, index) => (fault && isResumed(index) ? `GPU ${index} still has a fault: ${fault}. ` : "")),
    node.suspect ? `The node is still suspect: ${node.suspect}. ` : "",
  ].join("");
}

/** @param {DOMStringMap} data of the button; without `gpus` it acts on the whole node @param {string} label */
export async function actOnNode({ action, node = "", gpus, reason: proposed = "" }, label) {
  const path = `/slurm/v0.0.41/node/${encodeURIComponent(node)}`;
  const name = gpus ? `GPU ${gpus} of node ${node}` : `Node ${node}`;
  if (action === "Drain") {
    const effect = gpus ? "A job that holds it goes on, and the node's other GPUs stay in use." : "Its jobs go on, and no new ones start there.";
    const reason = await askForReason(label, effect, proposed);
    if (!reason) return;
    await request("POST", path, {}, { state: ["DRAIN"], reason, gpus });
    showResult(`${name} takes no new jobs.`);
    return;
  }
  const doubts = await findDoubts(node, gpus ? gpus.split(",").map(Number) : []);
  const text = [doubts && h("strong", { class: "worse" }, doubts), "Jobs can then start there at once."];
  if (await ask(`${label}?`, text, ["Keep out of service", "Resume"]) !== "Resume") return;
  await request("POST", path, {}, { state: ["RESUME"], gpus });
  if (isDown((await loadNode(node)).node)) showResult(`${name} is resumed, but takes no jobs until the node responds.`, true);
  else showResult(`${name} is resumed.`);
}
