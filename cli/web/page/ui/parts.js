// The building blocks of the views.

import { current, linkTo, linkWith } from "../address.js";
import { ApiError } from "../api.js";
import { count, plural } from "../format.js";
import { me } from "../rights.js";
import { h, styled } from "./dom.js";

/**
 * In every view, red is a failure, amber waits or is withdrawn, blue is in use, and green is free or has gone well.
 * @type {[RegExp, string][]}
 */
const TONES = [
  [/FAIL|DOWN|TIMEOUT|OUT_OF|DEADLINE|DENIED|NEVER|FAULT|SUSPECT/i, "bad"],
  [/PENDING|EXPEDITING|REQUEUE|DRAIN|SUSPENDED|STOPPED|HOLD|PREEMPTED|CANDIDATE|WARNING/i, "warn"],
  [/RUNNING|ALLOCATED|MIXED/i, "busy"],
  [/^(COMPLETED|IDLE|FREE|IN_SERVICE|UP|LEADER)$/i, "good"],
];

/** @param {string} state */
export function badge(state) {
  const tone = TONES.find(([pattern]) => pattern.test(state));
  return h("span", { class: `badge ${tone ? tone[1] : ""}` }, state);
}

/**
 * The server says whether a node is out of service. Its state can hide that, as in MIXED+NOT_RESPONDING, or seem to say so, as in POWERED_DOWN.
 * @param {{state: string, outage?: Outage, gpu_drains?: GpuDrain[], gpu_devices?: {fault?: string}[]}} node
 */
export function nodeBadge({ state, outage, gpu_drains: drains = [], gpu_devices: devices = [] }) {
  const faults = devices.filter(({ fault }) => fault).length;
  const tag = (/** @type {string} */ tone, /** @type {string} */ text) => h("span", { class: `badge ${tone}` }, text);
  if (outage) return tag(outage === "down" ? "bad" : "warn", state);
  return [
    /POWER/.test(state) || faults + drains.length > 0 && state === "IDLE" ? tag("", state) : badge(state),
    faults > 0 && [" ", tag("bad", plural(faults, "GPU fault"))], drains.length > 0 && [" ", tag("warn", `${plural(drains.length, "GPU")} drained`)],
  ];
}

/**
 * The search leads straight to the job with a number, which may have been meant as a name.
 * @param {string} id @param {URLSearchParams} params
 */
export const nameSearchHint = (id, params) => params.has("searched") && h("p", { class: "muted" },
  h("a", { id: "search-names", href: linkTo(`/search/${encodeURIComponent(id)}`, { names: "true" }) }, `Search for the name ${id} instead`));

export const borrowingNote = () => (
  h("span", { class: "muted", title: "It is not wholly on its account's home nodes" }, " borrowing, can be reclaimed"));

export const IDLE_GPU_MARKS = {
  warned: "Its GPUs have been idle for too long. Unless it uses one, another user's waiting job can soon preempt it.",
  preemptible: "Its GPUs have been idle for too long. Until it uses one, another user's waiting job can preempt it.",
  preempted: "It was preempted because its GPUs were idle.",
  reported: "Its GPUs have been idle for too long. At present, that is only reported.",
};

/** @param {IdleGpuMark | undefined} mark */
export const idleNote = (mark) => mark && h("span", { class: "muted", title: IDLE_GPU_MARKS[mark] }, " idle GPUs");

/**
 * One line of limited width, with the whole text as its tooltip.
 * @param {string} text
 */
export const clipped = (text) => h("span", { class: "clipped", title: text }, text);

/**
 * A command line, which one click selects.
 * @param {string} text
 */
export const command = (text) => h("code", { class: "command" }, text);

/** @param {Child} title @param {Child} subtitle */
export const heading = (title, subtitle = null) => h("div", { class: "heading" }, h("h1", {}, title), subtitle && h("p", { class: "muted" }, subtitle));

/** @param {string} title @param {Child[]} content */
export const card = (title, ...content) => h("section", { class: "card" }, h("h2", {}, title), content);

/** @param {string} title @param {Child} hint */
export const emptyState = (title, hint = null) => h("div", { class: "empty" }, h("strong", {}, title), hint && h("p", {}, hint));

/** @param {Error} error @param {boolean} isRetried whether the page repeats the request by itself */
export function errorState(error, isRetried) {
  const status = error instanceof ApiError ? error.status : -1;
  const title = status === 403 ? "You may not see this" : status === 404 ? "Not found at this moment" : "The request failed";
  const remedy = isRetried ? "Retrying…" : current().params.has("at") && h("a", { href: linkWith({ at: null }) }, "Go to the present");
  return h("div", { class: "card empty", role: "alert" }, h("strong", {}, title), h("p", {}, error.message), h("p", {}, remedy));
}

/** @param {[string, Child, Child?][]} items label, value and remark */
export const tiles = (items) => h("dl", { class: "tiles" }, items.map(([label, value, remark]) => (
  h("div", { class: "card" }, h("dt", {}, label), h("dd", {}, h("strong", {}, value), " ", h("span", { class: "muted" }, remark))))));

/** @param {[string, Child][]} items those without a value are left out */
export const facts = (items) => h("dl", { class: "facts" },
  items.filter(([, value]) => value).map(([label, value]) => h("div", {}, h("dt", {}, label), h("dd", {}, value))));

/** @param {string} color the name of a color variable @param {string} pattern a class of style.css */
export const swatch = (color, pattern = "") => styled(h("span", { class: `swatch ${pattern}` }), { "--color": `var(--${color})` });

/** @param {Child[][]} items each a swatch and its label */
export const legend = (items) => h("ul", { class: "legend", "aria-label": "Legend" }, items.map((item) => h("li", {}, item)));

/** @param {{share: number, color: string, pattern?: string, title?: string}[]} parts shares are from 0 to 1 */
export const stackedBar = (parts) => h("div", { class: "bar" }, parts.filter((part) => part.share > 0).map(({ share, color, pattern, title }) => (
  styled(h("span", { class: pattern, title }), { width: `${(100 * share).toFixed(2)}%`, "--color": `var(--${color})` }))));

/** @param {number} depth in a tree @param {Child[]} content */
export const indented = (depth, ...content) => styled(h("span", { class: "indented" }, content), { "--depth": String(depth) });

export const visibilityNote = () => !me.isOperator && h("p", { class: "muted" },
  "If the cluster keeps jobs or usage private, these figures cover only what you may see.");

/**
 * A narrow screen has no column headings, and shows this above each value.
 * @param {Child} label
 */
const labelText = (label) => h("span", {}, label instanceof Node ? label.textContent : label).textContent;

/**
 * @template T
 * @param {Column<T>[]} columns
 * @param {T[]} rows
 */
export function table(columns, rows) {
  const labels = columns.map(({ label }) => labelText(label));
  return h("div", { class: "scroll", tabindex: 0 }, h("table", {},
    h("thead", {}, h("tr", {}, columns.map(({ label, kind }) => h(label ? "th" : "td", { scope: label ? "col" : null, class: kind }, label)))),
    h("tbody", {}, rows.map((row) => h("tr", {}, columns.map(({ cell, kind }, i) => h("td", { class: kind, "data-label": labels[i] }, cell(row))))))));
}

/** @param {{offset: number, total: number}} list @param {number} size of a page @param {string} name of the offset in the address */
export function pager({ offset, total }, size, name = "offset") {
  return total > size && h("nav", { class: "pager", "aria-label": "Pages" },
    h("span", { class: "muted" }, `${count(offset + 1)}–${count(Math.min(offset + size, total))} of ${count(total)}`),
    h("a", { "aria-disabled": offset === 0 && "true", href: offset > 0 && linkWith({ [name]: Math.max(offset - size, 0) || null }) }, "‹ Previous"),
    h("a", { "aria-disabled": offset + size >= total && "true", href: offset + size < total && linkWith({ [name]: offset + size }) }, "Next ›"));
}
