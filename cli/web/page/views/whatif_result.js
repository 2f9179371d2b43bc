// A replay beside what really happened.

import { NONE, SECOND, count, dateTime, duration, hours, percent, plural } from "../format.js";
import { h } from "../ui/dom.js";
import { lineChart } from "../ui/line_chart.js";
import { jobLink } from "../ui/links.js";
import { card, emptyState, legend, swatch, table, tiles } from "../ui/parts.js";

const REAL = "series-other";
const WHAT_IF = "series-1";

/** @param {WaitComparison} group @param {"real" | "what_if"} side */
const meanWait = (group, side) => group[side].wait_sec * SECOND / (group.jobs || 1);

/** @param {number} usec */
const signed = (usec) => (Math.abs(usec) < SECOND ? "same" : `${usec < 0 ? "−" : "+"}${duration(Math.abs(usec))}`);

/** @param {number} value */
const seconds = (value) => duration(value * SECOND);

/** @param {Sample} sample */
const spread = ({ min, max }) => min < max && `${seconds(min)} to ${seconds(max)}`;

/**
 * Only an effect has a color.
 * @param {WaitComparison} group
 */
function change({ wait_mean_range: range }) {
  if (!range) return NONE;
  if (!range.effect) return h("span", { class: "muted" }, "within chance");
  return h("span", { class: range.difference < 0 ? "better" : "worse" }, signed(range.difference * SECOND));
}

/** @param {WaitComparison} group */
const margin = ({ wait_mean_range: range }) => (range ? `±${seconds(range.margin)}` : NONE);

/** @param {WaitComparison} group @param {"without" | "with"} side */
function replayedWait(group, side) {
  if (group.wait_mean_range) return seconds(group.wait_mean_range[side].mean);
  return duration(meanWait(group, side === "with" ? "what_if" : "real"));
}

/** @param {WhatIfReply} reply */
const sideNames = ({ imported, change_alone: changed }) => (imported && !changed ? ["under Slurm", "under Muster"] : ["without the change", "with the change"]);

/** @param {string} tone @param {Child[]} content */
const notice = (tone, ...content) => h("p", { class: `notice ${tone}` }, content);

/** @param {WhatIfReply} reply */
function verdict({ all, change_alone: changed }) {
  const range = all.wait_mean_range;
  const { sooner, later } = changed || all;
  if (!range && !sooner && !later) return notice("", h("strong", {}, "No effect: "), "the change moves no job's start.");
  if (!range) return notice("warn", "This is one replay, which cannot tell an effect from chance.");
  const share = (/** @type {number} */ part) => (range.without.mean >= 1 ? ` (${percent(part, range.without.mean)})` : "");
  const size = Math.abs(range.difference);
  const tone = range.difference > 0 ? "bad" : "good";
  return notice(range.effect ? tone : "", h("strong", {}, range.effect ? "Effect: " : "Within chance: "),
    `the mean wait ${range.difference > 0 ? "grows" : "falls"} by ${seconds(size)}${share(size)}. `,
    `Chance explains up to ${seconds(range.margin)}${share(range.margin)} either way.`);
}

/** @param {WhatIfReply} reply */
function demandNotice({ demand }) {
  if (!demand || !demand.grew) return null;
  const growth = (/** @type {string} */ name, /** @type {"cpu_hours" | "gpu_hours"} */ key) => (
    demand.later[key] > 0 && `from ${hours(demand.earlier[key] * 3600)} to ${hours(demand.later[key] * 3600)} ${name}`);
  const amounts = [growth("GPU-hours", "gpu_hours"), growth("CPU-hours", "cpu_hours")].filter(Boolean).join(" and ");
  return notice("warn", `Demand grew between the halves of the period, which lengthens waits by itself: it went ${amounts}.`);
}

/** @param {WhatIfReply} reply @param {Measure} measure @param {string} title */
const chartCard = (reply, measure, title) => card(title,
  legend([[swatch(REAL), "What happened"], [swatch(WHAT_IF), "What-if"]]),
  lineChart(title, { from: reply.from_usec, to: reply.to_usec },
    [{ values: reply.real[measure], color: REAL }, { values: reply.what_if[measure], color: WHAT_IF }]));

/** @param {WhatIfReply} reply @param {boolean} hasVerdict */
const waitsCard = (reply, hasVerdict) => card("Mean wait by account", table([
  { label: "Account", cell: (group) => (group === reply.all ? h("strong", {}, "All") : group.name || "(no account)") },
  { label: "Change", cell: hasVerdict ? change : () => NONE, kind: "number" },
  { label: "Chance", cell: hasVerdict ? margin : () => NONE, kind: "number" },
  { label: `Wait ${sideNames(reply)[0]}`, cell: (group) => replayedWait(group, "without"), kind: "number" },
  { label: `Wait ${sideNames(reply)[1]}`, cell: (group) => replayedWait(group, "with"), kind: "number" },
  { label: "Jobs", cell: (group) => count(group.jobs), kind: "number" },
], [reply.all, ...reply.accounts]));

/** @param {WaitComparison} group */
const loss = ({ wait_mean_range: range }) => (range && range.effect ? range.difference : 0);

/** @param {WhatIfReply} reply */
function losersCard({ users, accounts, shapes }) {
  const rows = Object.entries({ User: users, Account: accounts, "Job size": shapes }).flatMap(([kind, groups]) => (
    groups.filter((group) => loss(group) > 0).sort((a, b) => loss(b) - loss(a)).slice(0, 3).map((group) => ({ kind, group }))));
  return rows.length > 0 && card("Who waits longer, beyond chance", table([
    { label: "Group", cell: ({ kind, group }) => `${kind} ${group.name || NONE}` },
    { label: "Change of mean wait", cell: ({ group }) => change(group), kind: "number" },
    { label: "Chance", cell: ({ group }) => margin(group), kind: "number" },
    { label: "Jobs", cell: ({ group }) => count(group.jobs), kind: "number" },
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
    cell: (job) => (job.real.start_usec && job.what_if.start_usec ? signed(job.what_if.start_usec - job.real.start_usec) : NONE),
    kind: "number",
  },
], moved));

/** @param {NonNullable<WhatIfReply["baseline"]>} baseline @param {boolean} [imported] */
const missedRecord = ({ recorded, unchanged, replays }, imported) => [
  notice("warn", h("strong", {}, "No verdict: "), "replays without any change do not reproduce what happened, so they predict nothing for this period. ",
    imported && "Imported history has no outages, reservations or past limits."),
  tiles([
    ["Recorded mean wait", seconds(recorded)],
    [`Mean wait in ${plural(replays, "unchanged replay")}`, seconds(unchanged.mean), spread(unchanged)],
  ]),
];

/**
 * The check can have made more replays than the comparison, so it gives its own figures.
 * @param {NonNullable<WhatIfReply["baseline"]>} baseline
 */
function reproducedRecord({ recorded, unchanged: { min, max, mean }, replays }) {
  const sample = plural(replays, "unchanged replay");
  return h("p", {}, `The recorded mean wait is ${seconds(recorded)}, `, min <= recorded && recorded <= max
    ? `within the range of ${sample} (${seconds(min)} to ${seconds(max)}).`
    : `close to the mean of ${sample} (${seconds(mean)}).`);
}

/** @param {WhatIfReply} reply @returns {Child} */
export function comparison(reply) {
  const { all, baseline } = reply;
  const isReproduced = !baseline || baseline.reproduced;
  const hasGpus = [...reply.real.gpus, ...reply.what_if.gpus].some(Boolean);
  const range = all.wait_mean_range;
  return [
    isReproduced ? verdict(reply) : missedRecord(baseline, reply.imported),
    reply.refused > 0 && notice("warn", `${plural(reply.refused, "job")} would be rejected. Rejected jobs count as later, and add no wait.`),
    demandNotice(reply),
    isReproduced && tiles([
      [`Mean wait ${sideNames(reply)[0]}`, replayedWait(all, "without"), range && spread(range.without)],
      [`Mean wait ${sideNames(reply)[1]}`, replayedWait(all, "with"), range && spread(range.with)],
    ]),
    isReproduced && baseline && reproducedRecord(baseline),
    h("p", { class: "muted" }, `The ${count(all.jobs)} jobs submitted from ${dateTime(reply.from_usec)} to ${dateTime(reply.to_usec)}. `,
      `Waits count from when a job became eligible, and those of pending jobs up to ${dateTime(reply.horizon_usec || reply.to_usec)}. `,
      reply.replays > 0 && `The ranges come from ${reply.replays} replays with slightly perturbed run times and priority weights.`),
    waitsCard(reply, isReproduced),
    losersCard(reply),
    h("p", { class: "muted" }, "The rest is one replay with the recorded run times. Its differences include chance."),
    tiles([["Jobs that start sooner", count(all.sooner)], ["Jobs that start later", count(all.later)], ["Jobs unchanged", count(reply.same_start)]]),
    h("div", { class: "columns" },
      chartCard(reply, "pending", "Jobs waiting"),
      hasGpus ? chartCard(reply, "gpus", "GPUs that these jobs use") : chartCard(reply, "cpus", "CPUs that these jobs use")),
    movedCard(reply),
  ];
}
