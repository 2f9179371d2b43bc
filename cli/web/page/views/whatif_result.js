// A replay beside what really happened.

import { NONE, SECOND, count, dateTime, duration } from "../format.js";
import { h } from "../ui/dom.js";
import { lineChart } from "../ui/line_chart.js";
import { jobLink } from "../ui/links.js";
import { card, emptyState, legend, swatch, table, tiles } from "../ui/parts.js";

const REAL = "series-other";
const WHAT_IF = "series-1";

/** @param {WaitComparison} group @param {"real" | "what_if"} side */
const meanWait = (group, side) => group[side].wait_sec * SECOND / (group.jobs || 1);

/** @param {number} usec negative if the what-if is better */
const difference = (usec) => (Math.abs(usec) < SECOND ? "same" : (
  h("span", { class: usec < 0 ? "better" : "worse" }, `${usec < 0 ? "−" : "+"}${duration(Math.abs(usec))}`)));

/** @param {WhatIfReply} reply @param {Measure} measure @param {string} title */
const chartCard = (reply, measure, title) => card(title,
  legend([[swatch(REAL), "What happened"], [swatch(WHAT_IF), "What-if"]]),
  lineChart(title, { from: reply.from_usec, to: reply.to_usec },
    [{ values: reply.real[measure], color: REAL }, { values: reply.what_if[measure], color: WHAT_IF }]));

/** @param {WhatIfReply} reply */
const waitsCard = ({ all, accounts }) => card("By account", table([
  { label: "Account", cell: (group) => (group === all ? h("strong", {}, "All") : group.name || "(no account)") },
  { label: "Jobs", cell: (group) => count(group.jobs), kind: "number" },
  { label: "Really started", cell: (group) => count(group.real.started), kind: "number" },
  { label: "What-if started", cell: (group) => count(group.what_if.started), kind: "number" },
  { label: "Real mean wait", cell: (group) => duration(meanWait(group, "real")), kind: "number" },
  { label: "What-if mean wait", cell: (group) => duration(meanWait(group, "what_if")), kind: "number" },
  { label: "Change", cell: (group) => difference(meanWait(group, "what_if") - meanWait(group, "real")), kind: "number" },
], [all, ...accounts]));

/** @param {WaitComparison} group */
const loss = (group) => meanWait(group, "what_if") - meanWait(group, "real");

/** @param {WhatIfReply} reply */
function losersCard({ users, accounts, shapes }) {
  const rows = Object.entries({ User: users, Account: accounts, "Job size": shapes }).flatMap(([kind, groups]) => (
    groups.filter((group) => loss(group) >= SECOND).sort((a, b) => loss(b) - loss(a)).slice(0, 3).map((group) => ({ kind, group }))));
  return rows.length > 0 && card("Who waits longer", table([
    { label: "Group", cell: ({ kind, group }) => `${kind} ${group.name || NONE}` },
    { label: "Jobs", cell: ({ group }) => count(group.jobs), kind: "number" },
    { label: "Change of mean wait", cell: ({ group }) => difference(loss(group)), kind: "number" },
  ], rows));
}

/** @param {number} usec */
const start = (usec) => (usec ? dateTime(usec) : "not started");

/** @param {WhatIfReply} reply */
const movedCard = ({ moved }) => card("Jobs that moved most", !moved.length ? emptyState("Every job starts when it really did") : table([
  { label: "Job", cell: (job) => jobLink(job.job_id, job.id) },
  { label: "User", cell: (job) => job.user },
  { label: "Account", cell: (job) => job.account || NONE },
  { label: "CPUs", cell: (job) => count(job.cpus), kind: "number" },
  { label: "GPUs", cell: (job) => job.gpus || NONE, kind: "number" },
  { label: "Real start", cell: (job) => start(job.real.start_usec) },
  { label: "What-if start", cell: (job) => start(job.what_if.start_usec) },
  {
    label: "Change",
    cell: (job) => (job.real.start_usec && job.what_if.start_usec ? difference(job.what_if.start_usec - job.real.start_usec) : NONE),
    kind: "number",
  },
], moved));

/** @param {WhatIfReply} reply @returns {Child} */
export function comparison(reply) {
  const { all } = reply;
  const hasGpus = [...reply.real.gpus, ...reply.what_if.gpus].some(Boolean);
  return [
    h("p", { class: "muted" }, `The ${count(all.jobs)} jobs submitted from ${dateTime(reply.from_usec)} to ${dateTime(reply.to_usec)}. `,
      "Waits count from when a job became eligible. A job that has not started counts with its wait so far."),
    tiles([
      ["Jobs that start sooner", count(all.sooner)],
      ["Jobs that start later", count(all.later)],
      ["Jobs unchanged", count(reply.same_start)],
      ["Mean wait", duration(meanWait(all, "what_if")), `was ${duration(meanWait(all, "real"))}`],
    ]),
    h("div", { class: "columns" },
      chartCard(reply, "pending", "Jobs waiting"),
      hasGpus ? chartCard(reply, "gpus", "GPUs that these jobs hold") : chartCard(reply, "cpus", "CPUs that these jobs hold")),
    waitsCard(reply),
    losersCard(reply),
    movedCard(reply),
  ];
}
