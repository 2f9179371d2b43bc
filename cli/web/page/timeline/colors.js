// The colors of the timeline, and the legend that explains them.

import { h } from "../ui/dom.js";
import { teamPalette as palette } from "../ui/palette.js";
import { legend, swatch } from "../ui/parts.js";

/** @param {JobLabel} job */
const ownerOf = (job) => job.account || job.user;

/** @param {JobLabel} job */
export const jobColor = (job) => palette.colorOf(ownerOf(job));

/**
 * The owners with the most jobs come first, and so get colors of their own.
 * @param {Scene} scene
 */
function owners(scene) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const { job } of [...scene.past.reply.spans, ...scene.future.reply.spans]) {
    if (job) counts.set(ownerOf(job), (counts.get(ownerOf(job)) || 0) + 1);
  }
  return [...counts].sort((a, b) => b[1] - a[1]).map(([name]) => ({ name, color: palette.colorOf(name) }));
}

/** @param {Scene} scene */
export function timelineLegend(scene) {
  const all = owners(scene);
  const named = all.filter(({ color }) => color !== "series-other").sort((a, b) => a.name.localeCompare(b.name));
  const isAggregated = scene.past.reply.aggregated || scene.future.reply.aggregated;
  const neutral = isAggregated ? "busy" : "series-other";
  return h("div", { class: "legends" },
    legend([
      ...named.map(({ name, color }) => [swatch(color), name]),
      ...(named.length < all.length ? [[swatch("series-other"), "others"]] : []),
      ...(isAggregated ? [["0", swatch("busy", "ramp"), "100% of GPUs allocated (CPUs on nodes without)"]] : []),
    ]),
    legend([
      [swatch(neutral, "faded"), "Until time limit"],
      [isAggregated ? swatch("planned") : swatch(neutral, "outlined"), "Planned"],
      [swatch("reserved", "hatched"), "Reserved"],
      [swatch("drained", "hatched"), "Drained"],
      [swatch("down", "hatched"), "Down"],
    ]));
}
