// How a job's planned start moved while it waited, and through which events.

import { atEntry, linkTo } from "../address.js";
import { MINUTE, dateTime, duration } from "../format.js";
import { h, svg } from "../ui/dom.js";
import { entryLink, jobLink } from "../ui/links.js";
import { card } from "../ui/parts.js";
import { timeTicks } from "../ui/ticks.js";

const HEIGHT = 230;
const NO_PLAN_Y = 16;
const MARGIN = { top: 44, bottom: 36 };

/** @param {PlanStep} step */
function effectOf({ start_usec: start, delay_usec: delay, reason, started, cause }) {
  if (start === null) return `No plan for ${duration(delay || 0)} (${reason})`;
  if (started && (delay === null || !cause)) return "Started";
  if (delay === null) return `Planned for ${dateTime(start)}`;
  return `${started ? "Started " : ""}${duration(Math.abs(delay))} ${delay < 0 ? "sooner" : "later"}`;
}

/** @param {PlanStep} step */
const isDelay = (step) => (step.delay_usec || 0) > 0;

/** @param {WaitEvent | null} cause @param {number} job */
const jobOf = (cause, job) => (cause && cause.job_id) || job;

/** @param {PlanStep} step @param {number} number in the list, or 0 @param {{cx: string, cy: number}} place @param {number} job */
function marker(step, number, place, job) {
  const { pos, time_usec: usec } = step.cause ? step.cause.event : step;
  const label = `${dateTime(usec)}: ${effectOf(step)}${step.cause ? `: ${step.cause.text}` : ""}`;
  return svg("a", { href: linkTo("/event", { at: atEntry(pos, usec), job: jobOf(step.cause, job) }), "aria-label": label },
    svg("title", {}, label),
    svg("circle", { ...place, r: number ? 10 : 4, class: number && isDelay(step) ? "delay" : "" }),
    number > 0 && svg("text", { x: place.cx, y: place.cy + 4, "text-anchor": "middle" }, String(number)));
}

/** @param {PlanStep[]} steps @param {PlanStep[]} listed @param {number} end of the wait @param {number} job */
function plot(steps, listed, end, job) {
  const starts = steps.flatMap((step) => step.start_usec || []);
  const times = { from: steps[0].time_usec, to: Math.max(end, steps[0].time_usec + 1) };
  const plans = { from: Math.min(...starts) - MINUTE, to: Math.max(...starts) + MINUTE };
  const share = (/** @type {number} */ usec, /** @type {Period} */ { from, to }) => (usec - from) / (to - from);
  const x = (/** @type {number} */ usec) => `${(100 * share(usec, times)).toFixed(2)}%`;
  const y = (/** @type {number | null} */ usec) => (
    usec === null ? NO_PLAN_Y : Math.round(HEIGHT - MARGIN.bottom - share(usec, plans) * (HEIGHT - MARGIN.top - MARGIN.bottom)));
  const levels = [...timeTicks(plans, 5), ...(starts.length < steps.length ? [{ usec: null, label: "No plan" }] : [])];
  const lines = steps.map((step, i) => {
    const next = steps[i + 1];
    const corner = { class: "plan", x2: x(next ? next.time_usec : times.to), y2: y(step.start_usec) };
    return !step.started && [
      svg("line", { ...corner, x1: x(step.time_usec), y1: corner.y2 }),
      next && !next.first && svg("line", { ...corner, x1: corner.x2, y1: y(next.start_usec) }),
    ];
  });
  return svg("svg", { class: "plan-chart", height: HEIGHT, role: "group", "aria-label": "The planned start over time" },
    levels.map(({ usec, label }) => [
      svg("line", { x1: 0, x2: x(times.to), y1: y(usec), y2: y(usec) }),
      svg("text", { x: -12, y: y(usec) + 4, "text-anchor": "end" }, label),
    ]),
    timeTicks(times, 4).map(({ usec, label }) => svg("text", { x: x(usec), y: HEIGHT - 6, "text-anchor": "middle" }, label)),
    lines,
    [...steps.filter((step) => !step.cause), ...listed].map((step) => (
      marker(step, listed.indexOf(step) + 1, { cx: x(step.time_usec), cy: y(step.start_usec) }, job))));
}

/** @param {WaitEvent} cause @param {number} job */
function describeEvent(cause, job) {
  const { pos, time_usec: usec } = cause.event;
  return [cause.text, h("div", {}, entryLink(pos, usec, dateTime(usec), jobOf(cause, job)))];
}

/** @param {WhyReply} why */
export function storyCard({ story, periods, job: { job_id: job }, meta }) {
  if (!story) return null;
  const { steps, origins, later_text: later } = story;
  const listed = steps.filter((step) => step.cause);
  if (!listed.length && !origins.length && !later) return null;
  const end = periods[periods.length - 1].to_usec || meta.as_of.now_usec;
  const [{ start_usec: first, reason }] = steps;
  return h("div", { id: "story" }, card("Planned start over time",
    h("p", {}, first ? `It was first planned for ${dateTime(first)}.` : `At first it had no planned start (${reason}).`),
    listed.length > 0 && steps.some((step) => step.start_usec) && plot(steps, listed, end, job),
    listed.length > 0 && h("ol", { class: "story" }, listed.map((step) => step.cause && (
      h("li", {}, h("strong", {}, effectOf(step)), ": ", describeEvent(step.cause, job))))),
    origins.length > 0 && [
      h("p", {}, "Changes behind its obstacles:"),
      h("ul", { class: "story" }, origins.map((origin) => h("li", {}, describeEvent(origin, job)))),
    ],
    later && h("p", {}, `${later}: `, story.later_jobs.map((id) => [jobLink(id), " "]), story.later_job_count > story.later_jobs.length && "and others")));
}
