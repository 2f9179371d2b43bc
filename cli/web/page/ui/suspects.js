// Nodes and GPUs on which jobs fail more often than chance, as other views mention them.

import { count, plural } from "../format.js";
import { gpuIndexes, isDrained } from "../gpus.js";
import { loadSuspects } from "../suspect_list.js";
import { gpuButton } from "./actions.js";
import { h } from "./dom.js";
import { nodesLink } from "./links.js";
import { command } from "./parts.js";

const REFRESH_MSEC = 300000;

/** Loads the suspects beside the rest of a view, which neither waits for them nor fails without them. */
export class Suspects {
  /** @param {() => void} redraw */
  constructor(redraw) {
    this.redraw = redraw;
    /** @type {Moment | null} */
    this.wanted = null;
    /** @type {Suspect[]} */
    this.list = [];
    this.isLoading = false;
  }

  /** @param {Moment} moment */
  async refresh(moment) {
    if (this.wanted && moment.at !== this.wanted.at) this.list = [];
    this.wanted = moment;
    if (this.isLoading) return;
    this.isLoading = true;
    const reply = await loadSuspects(moment, REFRESH_MSEC).catch(() => null);
    this.isLoading = false;
    if (this.wanted.at !== moment.at) {
      this.refresh(this.wanted);
    } else if (reply && reply.suspects !== this.list) {
      this.list = reply.suspects;
      this.redraw();
    }
  }
}

/** @param {Suspect} suspect */
export const describeSuspect = ({ node, gpus, failures, runs, users }) => [
  gpus.length ? `GPU ${gpus.join(", ")} of node ` : "Node ", nodesLink(node),
  ` is suspect: ${count(failures)} of ${plural(runs, "run")} of ${plural(users, "user")} failed on it.`,
];

/** @param {Suspect} suspect @param {NodeReply["node"]} node */
export const isWithdrawn = ({ gpus }, node) => (
  isDrained(node) || (gpus.length > 0 && gpus.every((index) => node.gpu_drains.some((drain) => drain.index === index))));

/** @param {Suspect} suspect */
export const suspectButton = ({ node, gpus, failures, runs }) => (
  gpus.length > 0 && gpuButton(node, gpus, "Drain", `suspect: ${failures} of ${runs} runs failed`));

/** @param {Suspect} suspect @param {NodeReply["node"] | null} node if its state is known @param {string} lead */
export function suspectNotice(suspect, node, lead = "") {
  const isDone = node && isWithdrawn(suspect, node);
  return h("div", { class: "notice warn suspicion" },
    h("p", {}, lead, describeSuspect(suspect), isDone ? " It is drained." : [" An administrator can drain it: ", command(suspect.drain_command)]),
    node && !isDone && suspectButton(suspect));
}

/**
 * A record that was imported from Slurm names no devices.
 * @param {Suspect[]} suspects @param {Job} job @param {RunDetails} run
 */
export function jobSuspicions(suspects, job, run) {
  const ranOn = (/** @type {Suspect} */ { node, gpus }) => run.allocations.some((allocation) => (
    allocation.node === node && (!gpus.length || gpuIndexes(allocation).some((index) => gpus.includes(index)))));
  return suspects.filter((suspect) => ranOn(suspect) || suspect.example_jobs.includes(job.job_id))
    .map((suspect) => suspectNotice(suspect, null, "The job has run on hardware that may be at fault. "));
}
