// The part of a job's page that explains its wait.

import { atEntry, linkWith } from "../address.js";
import { NONE, count, dateTime, duration, percent } from "../format.js";
import { h } from "../ui/dom.js";
import { jobLink } from "../ui/links.js";
import { Palette } from "../ui/palette.js";
import { badge, card, emptyState, stackedBar, swatch, table } from "../ui/parts.js";

/** @param {number[]} ids @param {number} total @param {Params} params @param {string[]} labels */
const blockerLinks = (ids, total, params = {}, labels = []) => h("span", { class: "blockers" },
  ids.map((id, i) => [jobLink(id, labels[i] || String(id), params), " "]), total > ids.length && `and ${count(total - ids.length)} more`);

/** @param {Obstacle} obstacle */
function describeObstacle({ reason, never, text, remedy, remedy_is_certain: isCertain, jobs, job_count: total, depends_on: parent }) {
  const ids = [...new Set([...jobs.map((job) => job.job_id), ...(parent ? [parent] : [])])];
  return h("li", {},
    h("div", {}, h("strong", {}, reason), " ", never && badge("never")),
    h("div", {}, text),
    ids.length > 0 && h("div", {}, h("span", { class: "muted" }, "Blocking jobs: "),
      blockerLinks(ids, total, {}, jobs.map((job) => job.id))),
    remedy && (isCertain || never) && h("div", { class: "muted" }, `What helps: ${remedy}`));
}

/**
 * The server writes the sentences in its own time zone, and the rest of the page is in the browser's.
 * @param {WhyReply} why
 */
function zoneNote({ utc_offset_sec: offset, expected_start_usec: start }) {
  if (offset === -60 * new Date().getTimezoneOffset()) return null;
  const zone = `UTC${offset < 0 ? "−" : "+"}${Math.abs(offset) / 3600}`;
  return h("p", { id: "zone" }, `These times are the cluster's (${zone}).`, start ? ` In your time zone, it starts at ${dateTime(start)}.` : "");
}

/** @param {WhyReply} why */
export const stoppedNotice = (why) => why.stopped && h("div", { class: "notice" }, h("strong", {}, why.stopped), zoneNote(why));

/** @param {WhyReply} why */
export function phasesNotice(why) {
  const slow = [...why.phases, ...why.stalls].filter(({ phase }) => phase !== "running");
  return slow.length > 0 && h("div", { id: "phases", class: "notice warn" },
    slow.map(({ text }) => h("p", {}, text)), !why.summary && !why.stopped && zoneNote(why));
}

/** @param {WhyReply} why */
export function obstaclesCard(why) {
  const { job, obstacles, summary, idle_text: idle, policy } = why;
  return obstacles.length > 0 && card("Why it does not start",
    h("p", {}, h("strong", {}, summary)),
    zoneNote(why),
    idle && h("p", {}, idle),
    h("ul", { id: "obstacles", class: "obstacles" }, obstacles.map(describeObstacle)),
    policy && h("p", { class: "muted" }, policy),
    h("p", { class: "muted" }, `To try changes on the scheduler, run: muster why ${job.job_id} --what-would-help`));
}

/** @param {WhyReply} why */
export function waitCard({ job, causes, periods, waited_usec: total, incomplete, meta }) {
  if (!total || !periods.length) return card("Wait by cause", emptyState("It did not wait"));
  const palette = new Palette();
  const end = (/** @type {WaitPeriod} */ period) => period.to_usec || meta.as_of.now_usec;
  const length = (/** @type {WaitPeriod} */ period) => end(period) - period.from_usec;
  /**
   * The start of the longest period with that cause.
   * @param {Cause} cause
   */
  function momentOf(cause) {
    const [longest] = periods.filter((period) => period.reason === cause.reason).sort((a, b) => length(b) - length(a));
    return longest && longest.event && { at: atEntry(longest.event.pos, longest.event.time_usec), usec: longest.from_usec };
  }
  for (const cause of causes) palette.colorOf(cause.reason);
  return card(`Wait by cause: ${duration(total)} in total`,
    h("div", { class: "wait" },
      stackedBar(periods.map((period) => ({
        share: length(period) / total,
        color: palette.colorOf(period.reason),
        title: `${period.reason}: ${duration(length(period))} from ${dateTime(period.from_usec)}`,
      }))),
      h("div", { class: "ends" }, h("span", {}, dateTime(periods[0].from_usec)), h("span", {}, dateTime(end(periods[periods.length - 1]))))),
    h("div", { id: "causes" }, table([
      { label: "Cause", cell: (cause) => [swatch(palette.colorOf(cause.reason)), " ", cause.reason] },
      { label: "Time", cell: (cause) => duration(cause.usec), kind: "number" },
      { label: "Share", cell: (cause) => percent(cause.usec, total), kind: "number" },
      { label: "Meaning", cell: (cause) => cause.meaning, kind: "text" },
      { label: "Blocking jobs", cell: (cause) => (cause.blocking_jobs.length ? blockerLinks(cause.blocking_jobs, 0) : NONE), kind: "text" },
      {
        label: "Longest from",
        cell(cause) {
          const moment = momentOf(cause);
          return moment ? h("a", { href: linkWith({ at: moment.at }), title: "See the obstacles at that moment" }, dateTime(moment.usec)) : NONE;
        },
      },
    ], causes.filter((cause) => cause.usec > 0))),
    incomplete && h("p", { id: "incomplete", class: "muted" },
      `Some past periods were not examined, so blocking jobs may be missing. To examine them, run: muster why ${job.job_id} --verbose`));
}
