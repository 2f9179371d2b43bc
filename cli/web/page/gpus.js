// The state of each GPU of a node, and the GPUs of an allocation.

import { expandRanges } from "./names.js";

/** @param {NodeReply["node"]} node @param {string[]} words */
export const hasState = (node, ...words) => node.state.split("+").some((word) => words.includes(word));

/** @param {NodeReply["node"]} node */
export const isDown = (node) => node.outage === "down";

/** @param {NodeReply["node"]} node */
export const isDrained = (node) => hasState(node, "DRAIN", "FAIL");

/**
 * The indexes of its whole GPUs, and of those of which it has a share.
 * @param {Allocation} allocation
 */
export const gpuIndexes = ({ gres = [] }) => gres.flatMap(
  ({ name, index = [], share = [] }) => (name === "gpu" ? index : share.map(({ gpu = 0 }) => gpu)));

/** @param {NodeReply["node"]} node @returns {Gpu[]} */
export function gpusOf(node) {
  const [down, drained, inReservation] = [isDown(node), isDrained(node), hasState(node, "RESERVED", "MAINTENANCE")];
  const reserved = expandRanges(node.gpus_reserved).map(Number);
  return node.gpu_devices.map(({ allocated, fault }, index) => {
    const drain = node.gpu_drains.find((item) => item.index === index);
    /** @returns {GpuState} */
    function stateOf() {
      if (fault) return "fault";
      if (down) return "down";
      if (drain || drained) return allocated ? "draining" : "drained";
      if (allocated) return "allocated";
      if (inReservation || reserved.includes(index)) return "reserved";
      return node.gpus_free ? "free" : "unavailable";
    }
    return { index, state: stateOf(), fault, drain };
  });
}
