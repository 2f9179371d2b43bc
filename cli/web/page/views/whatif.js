// Replays the period before the moment under other rules. A replay is costly, so it runs only on request.

import { get } from "../api.js";
import { h, update } from "../ui/dom.js";
import { createFilters, periodField, selectedPeriod } from "../ui/filters.js";
import { emptyState, errorState, heading } from "../ui/parts.js";
import { comparison } from "./whatif_result.js";

const CHANGES = ["set", "add_nodes", "drop_reservation"];

/** @param {string} title @param {Child} hint */
const message = (title, hint) => h("div", { class: "card", role: "status" }, emptyState(title, hint));

/** @returns {View} */
export function whatIfView() {
  const field = periodField("day");
  const form = createFilters([
    field,
    { name: "set", label: "Change settings", placeholder: "e.g. PriorityWeightFairshare=0" },
    { name: "add_nodes", label: "Add nodes", placeholder: "e.g. new[1-4]=gpu01" },
    { name: "drop_reservation", label: "Drop reservations", placeholder: "name" },
  ], "Replay");
  const result = h("div", { id: "result", class: "view" });
  /** @type {{run: string | null, at: string | null}} */
  let shown = { run: null, at: null };

  /** @param {Moment} moment @param {URLSearchParams} params */
  async function replay(moment, params) {
    const mine = shown;
    const { from, to } = selectedPeriod(field, moment);
    const changes = Object.fromEntries(CHANGES.map((name) => [name, params.get(name)]));
    update(result, message("Replaying…",
      ["A controller replays the period up to eleven times, to tell an effect from chance. That can take minutes. ", h("progress")]));
    const outcome = await get("whatif", { from, to: moment.at && to, ...changes }).then(comparison, (error) => errorState(error, false));
    if (mine === shown) update(result, outcome);
  }

  return {
    title: "What-if",
    element: h("div", { class: "view" },
      heading("What-if", "Replay the recorded jobs under other rules. The cluster is not affected."),
      h("div", { class: "card roomy" }, form.element), result),
    async load(moment, params) {
      const run = params.get("run");
      form.show();
      if (run && run !== shown.run) {
        shown = { run, at: moment.at };
        replay(moment, params); // not awaited: the other views stay usable
      } else if (!run || moment.at !== shown.at) {
        shown = { run, at: moment.at };
        update(result, message("Nothing replayed for this moment yet", "Enter changes and press Replay. With no change, both runs are equal."));
      }
    },
  };
}
