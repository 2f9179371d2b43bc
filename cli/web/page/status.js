// The one place that says how old the page's data is, and whether the cluster confirms it.

import { linkTo } from "./address.js";
import { SECOND, clock, dateTime } from "./format.js";
import { h, update } from "./ui/dom.js";

/** Data that is older than this is shown with its time. */
const RECENT = 10 * SECOND;

/**
 * @typedef {object} Freshness
 * @property {import("./connection.js").Connection} connection
 * @property {number} dataUsec when the open view was loaded, or 0
 * @property {string} viewProblem why the open view is not up to date, or ""
 * @property {boolean} isPast
 */

/** @param {ControllersReply} reply */
function controllerProblem({ controllers, problems }) {
  const down = controllers.filter(({ role }) => role === "down").map(({ name }) => name);
  if (down.length) return `${down.join(", ")} down`;
  return problems.some(({ fault }) => fault) ? "with a fault" : "";
}

/** @param {Freshness} freshness @returns {{state: string, content: Child}} */
function describe({ connection, dataUsec, viewProblem, isPast }) {
  const { reply } = connection;
  if (connection.state === "unconfirmed" || viewProblem) {
    const nowUsec = reply ? reply.meta.as_of.now_usec : 0;
    const age = isPast || !dataUsec || !nowUsec ? "" : ` What you see may be as old as ${dateTime(Math.min(dataUsec, nowUsec))}.`;
    const cause = connection.state === "unconfirmed" ? connection.cause : viewProblem;
    return { state: "unconfirmed", content: [h("strong", {}, "Not confirmed. "), cause.replace(/\.?$/, "."), age, " The page keeps trying."] };
  }
  if (!reply) return { state: "checking", content: "Checking…" };
  const problem = controllerProblem(reply);
  const isOld = !isPast && dataUsec > 0 && reply.meta.as_of.now_usec - dataUsec > RECENT;
  const label = isOld ? `As of ${clock(dataUsec)}` : "Live";
  if (problem) return { state: "degraded", content: [!isPast && `${label}, `, h("a", { href: linkTo("/attention", { at: null }) }, problem)] };
  return isPast ? { state: "past", content: null } : { state: "live", content: label };
}

export function createStatus() {
  const element = h("div", { id: "status", role: "status" });

  /** @param {Freshness} freshness */
  function show(freshness) {
    const { state, content } = describe(freshness);
    document.body.dataset.status = state;
    update(element, content);
  }

  return { element, show };
}
