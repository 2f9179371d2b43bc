// The state of each GPU of a node, and the GPUs of an allocation.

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
export const gpusOf = (node) => node.gpu_devices.map(({ state, fault }, index) => (
  { index, state, fault, drain: node.gpu_drains.find((item) => item.index === index) }));

/** @param {Gpu} gpu */
export const gpuStateText = ({ state }) => state.replace("_", ", ");
