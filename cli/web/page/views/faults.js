// Runs that faults, preemption and hangs ended, and the nodes and GPUs on which jobs fail unusually often.

import { NONE, count, duration, hours, plural } from "../format.js";
import { h } from "../ui/dom.js";
import { jobLink, nodesLink } from "../ui/links.js";
import { card, emptyState, table, tiles, visibilityNote } from "../ui/parts.js";

const ROWS_MAX = 50;

/** @param {number} value */
const gpuHours = (value) => hours(value * 3600);

/** @param {number | null} usec */
const wait = (usec) => (usec === null ? NONE : duration(usec));

/** @param {string} label @param {(row: InterruptionRow) => Child} name @param {InterruptionRow[]} rows */
const interruptionsCard = (label, name, rows) => rows.length > 0 && card(`Interruptions by ${label.toLowerCase()}`,
  table([
    { label, cell: name },
    { label: "Cause", cell: (row) => row.cause.replace(/_/g, " ") },
    { label: "Runs", cell: (row) => count(row.runs), kind: "number" },
    { label: "GPU-hours", cell: (row) => gpuHours(row.gpu_hours), kind: "number" },
    { label: "GPU-hours lost", cell: (row) => gpuHours(row.lost_gpu_hours), kind: "number" },
    { label: "Resumed", cell: (row) => count(row.resumed), kind: "number" },
    { label: "Mean time to resume", cell: (row) => wait(row.mean_resume_usec), kind: "number" },
  ], [...rows].sort((a, b) => b.lost_gpu_hours - a.lost_gpu_hours || b.runs - a.runs).slice(0, ROWS_MAX)),
  rows.length > ROWS_MAX && h("p", { class: "muted" }, `The largest ${ROWS_MAX} of ${count(rows.length)}. muster interruptions lists all.`));

/** @param {SuspectsReply} reply */
export const suspectsCard = ({ suspects, runs, failures, runs_left_out: leftOut }) => card("Suspects of the last 30 days",
  !suspects.length ? emptyState("No node or GPU fails more often than chance") : table([
    { label: "Node", cell: (row) => nodesLink(row.node) },
    { label: "GPUs", cell: (row) => row.gpus.join(", ") || NONE },
    { label: "Failed runs", cell: (row) => `${count(row.failures)} of ${count(row.runs)}`, kind: "number" },
    { label: "Expected", cell: (row) => count(row.expected_failures), kind: "number" },
    { label: "Users", cell: (row) => count(row.users), kind: "number" },
    { label: "p-value", cell: (row) => row.p_value.toExponential(1), kind: "number" },
    { label: "Example jobs", cell: (row) => row.example_jobs.map((id) => [jobLink(id), " "]), kind: "text" },
  ], suspects),
  h("p", { class: "muted" }, `Of ${plural(runs, "run")}, ${count(failures)} failed.`,
    leftOut > 0 && ` Left out: ${plural(leftOut, "run")} that closely followed another of the same user on the same node.`));

/** @param {InterruptionsReply} total */
export const faultCards = (total) => [
  tiles([
    ["Interrupted runs", count(total.runs), `(${count(total.resumed)} resumed)`],
    ["GPU-hours of those runs", gpuHours(total.gpu_hours)],
    ["GPU-hours lost", gpuHours(total.lost_gpu_hours), "(since the last checkpoints)"],
    ["Mean time to resume", wait(total.mean_resume_usec)],
  ]),
  interruptionsCard("Node", (row) => (row.node ? nodesLink(row.node) : NONE), total.nodes),
  interruptionsCard("Account", (row) => row.account || NONE, total.accounts),
  visibilityNote(),
];
