// Amounts for consecutive days or months.

import { h, styled } from "./dom.js";

/** @param {{label: string, value: number, text: string}[]} columns */
export function columnChart(columns) {
  const highest = columns.reduce((best, column) => (column.value > best.value ? column : best));
  return h("div", {},
    h("p", { class: "muted hint" }, `Highest: ${highest.text} (${highest.label})`),
    h("div", { class: "column-chart" }, columns.map(({ label, value, text }) => (
      h("div", { role: "img", title: `${label}: ${text}` }, styled(h("span"), { height: `${(100 * value / (highest.value || 1)).toFixed(1)}%` }))))),
    h("div", { class: "ends" }, h("span", {}, columns[0].label), h("span", {}, columns[columns.length - 1].label)));
}
