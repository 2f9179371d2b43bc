// What a job or node does with its GPUs now.

import { NONE, SECOND, count, duration, plural } from "../format.js";
import { h } from "./dom.js";

/** @param {CurrentGpuUse | undefined} use */
export function gpuUse(use) {
  if (!use) return NONE;
  const { measured, percent, idle, idle_sec: seconds } = use;
  const title = `${count(idle)} of ${plural(measured, "GPU")} at 0% for ${duration(seconds * SECOND)}`;
  return h("span", { class: "gpu-use" }, `${percent}%`, idle > 0 && [" ", h("span", { class: "badge warn", title }, `${count(idle)} idle`)]);
}

/**
 * As a list of columns, which is empty if nothing is measured.
 * @template {{gpu_use?: CurrentGpuUse}} T
 * @param {T[]} rows @returns {Column<T>[]}
 */
export const gpuUseColumn = (rows) => (rows.some((row) => row.gpu_use) ? [{ label: "GPU use", cell: (row) => gpuUse(row.gpu_use) }] : []);
