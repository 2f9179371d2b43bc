// Nodes and GPUs on which jobs fail more often than chance, as other views mention them.

import { get } from "../api.js";
import { DAY, count, plural, toSeconds } from "../format.js";
import { gpuIndexes, isDrained } from "../gpus.js";
import { gpuButton } from "./actions.js";
import { h } from "./dom.js";
import { nodesLink } from "./links.js";
import { command } from "./parts.js";

const PERIOD = 30 * DAY;
const REFRESH_MSEC = 300000;

/** The last answer, which all views share because the search reads a month of job records. */
const latest = { at: /** @type {string | null} */ (null), untilMsec: 0, list: /** @type {Suspect[]} */ ([]) };

/** Loads the suspects beside the rest of a view, which neither waits for them nor fails without them. */
export class Suspects {
  /** @param {() => void} redraw */
  constructor(redraw) {
    this.redraw = redraw;
    /** @type {Moment | null} */
    this.moment = null;
    this.isLoading = false;
  }

  get list() {
    return this.moment && this.moment.at === latest.at ? latest.list : [];
  }

  /** @param {Moment} moment */
  async refresh(moment) {
    this.moment = moment;
    if (this.isLoading || (moment.at === latest.at && performance.now() < latest.untilMsec)) return;
    this.isLoading = true;
    /** @type {SuspectsReply | null} */
    const reply = await get("suspects", { from: toSeconds(moment.usec - PERIOD), to: toSeconds(moment.usec) + 1 }).catch(() => null);
    this.isLoading = false;
    Object.assign(latest, { at: moment.at, untilMsec: performance.now() + REFRESH_MSEC, list: reply ? reply.suspects : [] });
    this.redraw();
    this.refresh(this.moment);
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
