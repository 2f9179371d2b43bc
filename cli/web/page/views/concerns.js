// What needs an operator's attention, each with its remedy.

import { linkTo } from "../address.js";
import { SECOND, dateTime, duration, plural } from "../format.js";
import { hasState, isDown, isDrained } from "../gpus.js";
import { gpuButton, nodeButtons } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { jobLink, nodesLink } from "../ui/links.js";
import { command } from "../ui/parts.js";
import { describeSuspect, isWithdrawn, suspectButton } from "../ui/suspects.js";

/** @typedef {NodeReply["node"]} ClusterNode */
/** @typedef {{kind: keyof KINDS, text: Child, remedy: Child, action?: Child}} Concern */

const NODES_NAMED = 8;

/** The kinds of concern, the worst first, with their severities. What an operator has drained is already known. */
export const KINDS = {
  noLeader: "fault", controllerFault: "fault", nodeDown: "fault", suspect: "fault", gpuFault: "fault",
  controllerWarning: "warning", nodeDrained: "warning", nodeAvoided: "warning", service: "warning", stuckJobs: "warning",
  gpuDrained: "note", idleGpus: "note",
};

/** The pending reasons that do not pass by themselves. */
const STUCK_REASONS = new Map(Object.entries({
  JobHeldAdmin: "Their pages say why they are held. Release or cancel them.",
  BadConstraints: "No node fits them. Change or cancel them.",
  PartitionDown: "Set their partition's state to UP.",
  PartitionInactive: "Set their partition's state to UP.",
  DependencyNeverSatisfied: "Their owners must change the dependency or cancel them.",
}));

/** @param {ControllersReply} reply @returns {Concern[]} */
export function controllerConcerns({ confirmed, problem, problems, controllers }) {
  const doctor = ["Run ", command("muster doctor"), " on a controller."];
  /** @type {Concern[]} */
  const concerns = problems.map(({ controller, text, remedy, fault }) => (
    { kind: fault ? "controllerFault" : "controllerWarning", text: `Controller ${controller}: ${text}`, remedy: remedy || doctor }));
  if (!confirmed) concerns.push({ kind: "noLeader", text: `The controllers have no leader. ${problem}`, remedy: doctor });
  else if (problem && !problems.some(({ fault }) => fault)) concerns.push({ kind: "controllerWarning", text: problem, remedy: doctor });
  for (const { name } of controllers.filter(({ role }) => role === "down")) {
    concerns.push({ kind: "controllerFault", text: `Controller ${name} is down.`, remedy: ["On its host, run ", command("systemctl status musterd")] });
  }
  return concerns;
}

/**
 * One concern for all NODES with the same state and reason, the most nodes first.
 * @param {ClusterNode[]} nodes @param {keyof KINDS} kind @param {(name: string) => Child} remedy @returns {Concern[]}
 */
function outages(nodes, kind, remedy) {
  /** @type {Map<string, ClusterNode[]>} */
  const alike = new Map();
  for (const node of nodes) {
    const word = kind === "nodeDrained" ? "drained" : hasState(node, "DOWN") ? "down" : "not ready";
    const text = node.reason ? `${word}: ${node.reason}` : `${word}: ${node.state}`;
    if (!alike.has(text)) alike.set(text, []);
    (alike.get(text) || []).push(node);
  }
  return [...alike].sort((a, b) => b[1].length - a[1].length).map(([text, all]) => {
    const names = all.slice(0, NODES_NAMED).map((node, i) => [i > 0 && ", ", nodesLink(node.name)]);
    if (all.length === 1) return { kind, text: ["Node ", names, ` is ${text}`], remedy: remedy(all[0].name), action: nodeButtons(all[0]) };
    return { kind, text: [`${plural(all.length, "node")} (`, names, all.length > NODES_NAMED && ", …", `) are ${text}`], remedy: remedy("NAME") };
  });
}

/** @param {ClusterNode} node @returns {Concern[]} */
function deviceConcerns({ name, gpu_devices: devices, gpu_drains: drains, suspect }) {
  const gpu = (/** @type {number} */ index) => [`GPU ${index} of node `, nodesLink(name)];
  /** @type {Concern[]} */
  const concerns = drains.map(({ index, reason, user, usec }) => ({
    kind: "gpuDrained", text: [gpu(index), ` is drained: ${reason} (${user}, ${dateTime(usec)})`], action: gpuButton(name, [index], "Resume"),
    remedy: ["After the repair: ", command(`scontrol update nodename=${name} gpus=${index} state=resume`)],
  }));
  devices.forEach(({ fault }, index) => fault && concerns.push({
    kind: "gpuFault", text: [gpu(index), ` has a fault: ${fault}`],
    remedy: ["Reset or replace it, then test it: ", command(`muster doctor --gpu-test ${name}`)],
  }));
  if (suspect) {
    concerns.push({
      kind: "nodeAvoided", text: ["Node ", nodesLink(name), ` is chosen last: ${suspect}`], remedy: ["Check it: ", command(`muster doctor --nodes=${name}`)],
    });
  }
  return concerns;
}

/** @param {ClusterNode[]} all @param {Suspect[]} suspects @returns {Concern[]} */
export function nodeConcerns(all, suspects) {
  const nodes = all.filter((node) => !hasState(node, "FUTURE"));
  const byName = new Map(nodes.map((node) => [node.name, node]));
  const resume = (/** @type {string} */ name) => command(`scontrol update nodename=${name} state=resume`);
  const isOpen = (/** @type {Suspect} */ suspect) => {
    const node = byName.get(suspect.node);
    return !node || !isWithdrawn(suspect, node);
  };
  /** @type {Concern[]} */
  const suspicions = suspects.filter(isOpen).map((suspect) => (
    { kind: "suspect", text: describeSuspect(suspect), remedy: command(suspect.drain_command), action: suspectButton(suspect) }));
  return [
    ...outages(nodes.filter(isDown), "nodeDown", (name) => ["On the node, run ", command("muster doctor"), " and then, if it stays down, ", resume(name)]),
    ...outages(nodes.filter((node) => isDrained(node) && !isDown(node)), "nodeDrained", (name) => ["After the repair: ", resume(name)]),
    ...suspicions,
    ...nodes.flatMap(deviceConcerns),
  ];
}

/** @param {QueueReply} queue sorted by the idle time of GPUs @returns {Concern[]} */
export function jobConcerns({ reasons, jobs, troubled_services: troubled }) {
  /** @type {Concern[]} */
  const services = troubled.map(({ job_id: id, name, user, condition }) => ({
    kind: "service", remedy: ["Its page says why, and so does ", command(`muster why ${id}`)],
    text: ["Service ", jobLink(id), ` (${name}) of ${user} ${condition === "Down" ? "is down" : "has lacked replicas for long"}.`],
  }));
  /** @type {Concern[]} */
  const stuck = reasons.filter(({ reason }) => STUCK_REASONS.has(reason)).map(({ reason, count: number }) => ({
    kind: "stuckJobs", remedy: STUCK_REASONS.get(reason),
    text: [h("a", { href: linkTo("/queue", { reason }) }, plural(number, "job")), ` cannot start: ${reason}`],
  }));
  /** @type {Concern[]} */
  const idle = jobs.flatMap(({ job_id: id, id: label, user, gpu_use: use }) => (!use || !use.idle ? [] : [{
    kind: "idleGpus",
    text: ["Job ", jobLink(id, label), ` of ${user} has left ${plural(use.idle, "GPU")} idle for ${duration(use.idle_sec * SECOND)}.`],
    remedy: "Ask its owner, or set IdleGpuTime so that waiting jobs can preempt it.",
  }]));
  return [...services, ...stuck, ...idle];
}
