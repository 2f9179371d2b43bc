// A form whose fields are parameters of the address.

import { current, linkWith, replaceWith } from "../address.js";
import { DAY, HOUR, toSeconds } from "../format.js";
import { h } from "./dom.js";

const TYPING_MSEC = 250;
const PERIODS = { hour: HOUR, day: DAY, week: 7 * DAY, month: 30 * DAY, year: 365 * DAY };
const PERIOD_LABELS = { hour: "Last hour", day: "Last 24 hours", week: "Last 7 days", month: "Last 30 days", year: "Last 365 days" };

/** @typedef {{name: string, label: string, type?: string, placeholder?: string, options?: Record<string, string>, initial?: string}} Field */

/** @param {Field} field */
function createControl({ name, type, placeholder, options }) {
  if (!options) return h("input", { name, type, placeholder, autocomplete: "off", spellcheck: "false" });
  return h("select", { name }, Object.entries(options).map(([value, label]) => h("option", { value }, label)));
}

/**
 * @param {Field[]} fields
 * @param {string} action the label of a button that applies the form; without one, each change applies at once
 */
export function createFilters(fields, action = "") {
  const controls = fields.map(createControl);
  const element = h("form", { class: "filters" },
    fields.map((field, i) => h("label", { class: "field" }, field.label, controls[i])),
    action && h("button", { class: "primary" }, action));
  const values = () => ({ offset: null, active_offset: null, ...Object.fromEntries(controls.map((control) => [control.name, control.value.trim()])) });
  let timer = 0;
  let shown = "";

  /** Only a change of the address overwrites what the user has typed. */
  function show() {
    const wanted = fields.map(({ name, initial }) => current().params.get(name) || initial || "");
    if (JSON.stringify(wanted) === shown || timer) return;
    shown = JSON.stringify(wanted);
    controls.forEach((control, i) => {
      if (control.value.trim() !== wanted[i]) control.value = wanted[i];
    });
  }

  element.addEventListener("submit", (event) => {
    event.preventDefault();
    location.hash = linkWith({ ...values(), run: action && Date.now().toString(36) });
  });
  element.addEventListener("input", () => {
    clearTimeout(timer);
    if (action) return;
    timer = window.setTimeout(() => {
      timer = 0;
      if (element.isConnected) replaceWith(values());
    }, TYPING_MSEC);
  });
  show();
  return { element, show };
}

/** @param {keyof PERIODS} initial @returns {Field} */
export const periodField = (initial) => ({ name: "period", label: "Period", initial, options: PERIOD_LABELS });

/**
 * The period that FIELD selects, in Unix seconds. It ends with the moment.
 * @param {Field} field @param {Moment} moment
 */
export function selectedPeriod(field, moment) {
  /** @type {Map<string | null | undefined, number>} */
  const lengths = new Map(Object.entries(PERIODS));
  const length = lengths.get(current().params.get(field.name)) || lengths.get(field.initial) || DAY;
  const from = toSeconds(Math.max(moment.usec - length, moment.startUsec));
  return { from, to: Math.max(from + 1, Math.ceil(moment.usec / 1e6)) };
}
