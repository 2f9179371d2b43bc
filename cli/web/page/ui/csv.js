// Tables as files for spreadsheets.

import { h } from "./dom.js";

// A spreadsheet takes a text for a formula, a number or a date unless it begins with a letter, and some that do as well.
const NOT_TAKEN_AS_TEXT = /^\P{L}|^(true|false|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/. ]?\d+)$/iu;
const BYTE_ORDER_MARK = "\ufeff";
const URL_LIFE_MSEC = 60000;

/** @param {string | number} value */
function field(value) {
  if (typeof value === "number") return String(value);
  // Where the separator is a semicolon or a tab, a new cell begins after it in spite of the quotes.
  const text = value.replace(/([;\t\r\n])(?=[\s"]*[-=+@])/g, "$1'");
  return `"${NOT_TAKEN_AS_TEXT.test(text) ? "'" : ""}${text.replace(/"/g, "\"\"")}"`;
}

/**
 * Saves ROWS as a file. A text that a spreadsheet would interpret gets an apostrophe in front.
 * @param {string} name @param {(string | number)[][]} rows
 */
export function downloadCsv(name, rows) {
  const lines = rows.map((row) => `${row.map(field).join(",")}\r\n`);
  const href = URL.createObjectURL(new Blob([BYTE_ORDER_MARK, ...lines], { type: "text/csv;charset=utf-8" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), URL_LIFE_MSEC);
}
