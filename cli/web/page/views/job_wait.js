// The part of a job's page that explains its wait.

import { atEntry, linkWith } from "../address.js";
import { NONE, count, dateTime, duration, percent } from "../format.js";
import { h } from "../ui/dom.js";
import { entryLink, jobLink } from "../ui/links.js";
import { badge, card, emptyState, stackedBar, swatch, table } from "../ui/parts.js";
import { inBrowserZone, knowsClusterZone } from "../zone.js";

/** The shades of amber in style.css, from the largest cause to the smallest. */
const WAIT_COLORS = 5;

/** @param {number[]} ids @param {number} total @param {Params} params @param {string[]} labels */
const blockerLinks = (ids, total, params = {}, labels = []) => h("span", { class: "blockers" },
  ids.map((id, i) => [jobLink(id, labels[i] || String(id), params), " "]), total > ids.length && `and ${count(total - ids.length)} more`);

/** @param {Obstacle} obstacle @param {number} nowUsec */
function describeObstacle({ reason: code, never, text, remedy, remedy_is_certain: isCertain, jobs, job_count: total, depends_on: parent }, nowUsec) {
  const ids = jobs.length || !parent ? jobs.map((job) => job.job_id) : [parent];
  return h("li", {},
    code !== "None" && h("div", {}, h("strong", {}, code), " ", never && badge("never")),
    h("div", {}, inBrowserZone(text, nowUsec)),
    ids.length > 0 && h("div", {}, h("span", { class: "muted" }, "Blocking jobs: "),
      blockerLinks(ids, total, {}, jobs.map((job) => job.id))),
    remedy && (isCertain || never) && h("div", { class: "muted" }, `What helps: ${inBrowserZone(remedy, nowUsec)}`));
}

/**
 * The times in the server's sentences cannot be converted if its zone has no name.
 * @param {WhyReply} why
 */
function zoneNote({ utc_offset_sec: offset, expected_start_usec: start }) {
  if (knowsClusterZone() || offset === -60 * new Date().getTimezoneOffset()) return null;
  const zone = `UTC${offset < 0 ? "−" : "+"}${Math.abs(offset) / 3600}`;
  return h("p", { id: "zone" }, `These times are the cluster's (${zone}).`, start ? ` In your time zone, it starts at ${dateTime(start)}.` : "");
}

/** @param {WhyReply} why */
export const stoppedNotice = (why) => why.stopped && h("div", { class: "notice" },
  h("strong", {}, inBrowserZone(why.stopped, why.meta.as_of.now_usec)), zoneNote(why));

/** @param {WhyReply} why */
export function phasesNotice(why) {
  const slow = [...why.phases, ...why.stalls].filter(({ phase }) => phase !== "running");
  return slow.length > 0 && h("div", { id: "phases", class: "notice warn" },
    slow.map(({ text }) => h("p", {}, inBrowserZone(text, why.meta.as_of.now_usec))), !why.summary && !why.stopped && zoneNote(why));
}

/** @param {WhyReply} why */
export function obstaclesCard(why) {
  const { job, obstacles, summary, idle_text: idle, policy } = why;
  const nowUsec = why.meta.as_of.now_usec;
  return obstacles.length > 0 && card("Why it does not start",
    h("p", {}, h("strong", {}, inBrowserZone(summary, nowUsec))),
    zoneNote(why),
    idle && h("p", {}, inBrowserZone(idle, nowUsec)),
    h("ul", { id: "obstacles", class: "obstacles" }, obstacles.map((obstacle) => describeObstacle(obstacle, nowUsec))),
    why.search_cut && h("p", { id: "search-cut", class: "notice warn" }, "The search was cut short, so some of these jobs may not be in its way."),
    policy && h("p", { class: "muted" }, policy),
    h("p", { class: "muted" }, `To try changes on the scheduler, run: muster why ${job.job_id} --what-would-help`));
}

/**
 * Whole percentages that add up to 100: each is the step between two rounded running totals.
 * @param {{usec: number}[]} parts @param {number} total
 */
function wholePercentages(parts, total) {
  let sum = 0;
  const marks = parts.map(({ usec }) => {
    sum += usec;
    return Math.round(100 * sum / total);
  });
  return new Map(parts.map((part, i) => [part, marks[i] - (marks[i - 1] || 0)]));
}

/** @param {WhyReply} why */
export function waitCard({ job, story, meta, waited_usec: total }) {
  if (!total || !story || !story.timeline.length) return card("Wait by cause", emptyState("It did not wait"));
  const { shares, timeline } = story;
  const last = timeline[timeline.length - 1];
  const causes = shares.map(({ cause }) => cause);
  const colorOf = (/** @type {WaitPart} */ { cause }) => `wait-${Math.min(causes.indexOf(cause) + 1 || WAIT_COLORS, WAIT_COLORS)}`;
  const percentages = wholePercentages(shares, total);
  return card(`Wait by cause: ${duration(total)} in total`,
    h("div", { class: "wait" },
      stackedBar(timeline.map((part) => ({
        share: part.usec / total,
        color: colorOf(part),
        title: `${part.label}: ${duration(part.usec)} from ${dateTime(part.from_usec)}`,
      }))),
      h("div", { class: "ends" }, h("span", {}, dateTime(timeline[0].from_usec)), h("span", {}, dateTime(last.from_usec + last.usec)))),
    h("div", { id: "causes" }, table([
      { label: "Cause", cell: (share) => [swatch(colorOf(share)), " ", share.label] },
      { label: "Time", cell: (share) => duration(share.usec), kind: "number" },
      { label: "Share", cell: (share) => percent(percentages.get(share) || 0, 100), kind: "number" },
      {
        label: "Mainly",
        cell: ({ text, origin }) => [
          inBrowserZone(text, meta.as_of.now_usec) || NONE, " ",
          origin && entryLink(origin.event.pos, origin.event.time_usec, "See the request", origin.job_id || job.job_id),
        ],
        kind: "text",
      },
      { label: "Blocking job", cell: (share) => (share.job_id ? blockerLinks([share.job_id], 0, {}, [share.id || ""]) : NONE) },
      {
        label: "From",
        cell: ({ pos, from_usec: from }) => h("a", { href: linkWith({ at: atEntry(pos, from) }), title: "See the obstacles at that moment" }, dateTime(from)),
      },
    ], shares)),
    shares.some((share) => share.cause === "not_examined") && h("p", { id: "incomplete", class: "muted" },
      `A part of the wait was not examined. To read more of the history, run: muster why ${job.job_id} --verbose`));
}
