// The page's state is in the URL's fragment: #/VIEW/ARGUMENT?at=MOMENT&...

import { queryString } from "./api.js";

/** @param {string} text */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    return text;
  }
}

/** Views that have been merged into another. Links to them keep working. */
const FORMER_VIEWS = new Map([["health", "attention"], ["faults", "attention"]]);

export function current() {
  const fragment = location.hash.replace(/^#(token|login)=/, "#/?$1=").slice(1);
  const [path, ...query] = fragment.split("?");
  const [, view, argument] = path.split("/");
  return { path, view: FORMER_VIEWS.get(view) || view || "", argument: decode(argument || ""), params: new URLSearchParams(query.join("?")) };
}

/** @param {string} path @param {Params} params */
function format(path, params) {
  const query = queryString(params);
  return `#${path}${query ? "?" : ""}${query}`;
}

/**
 * The address of another view, by default at the same moment.
 * @param {string} path @param {Params} params
 */
export const linkTo = (path, params = {}) => format(path, { at: current().params.get("at"), ...params });

/**
 * The present address with some parameters changed; null removes one.
 * @param {Params} changes
 */
export function linkWith(changes) {
  const { path, params } = current();
  return format(path || "/", { ...Object.fromEntries(params), ...changes });
}

/**
 * Goes there without a new entry in the browser's history, as for each move of a slider.
 * @param {Params} changes
 */
export const replaceWith = (changes) => location.replace(linkWith(changes));

/**
 * The value of `at` for a log entry, in the form that the commands' --at takes.
 * @param {number} pos @param {number} usec
 */
export const atEntry = (pos, usec) => `@${pos},${usec}`;

/**
 * The time that a value of `at` states, or null if only the server can tell.
 * @param {string} at
 */
export function usecOf(at) {
  const entry = /^@\d+,(\d+)$/.exec(at);
  if (entry) return Number(entry[1]);
  return /^\d{1,11}$/.test(at) ? Number(at) * 1e6 : null;
}
