// Periods of whole days and months in the browser's time zone. A day has 23 or 25 hours when the clocks change.

import { DAY, dateTime } from "../format.js";

const DAYS_MAX = 93;
const INTERVALS_MAX = 120;

/** @param {number} usec */
const dateOf = (usec) => new Date(usec / 1000);

/**
 * The midnight that begins a day. Months and days may be out of range.
 * @param {number} year @param {number} month @param {number} day
 */
const midnight = (year, month, day = 1) => new Date(year, month, day).getTime() * 1000;

/** @param {number} usec @param {number} count */
const monthStart = (usec, count) => midnight(dateOf(usec).getFullYear(), dateOf(usec).getMonth() + count);

/** @param {number} usec @param {number} count */
const dayStart = (usec, count) => midnight(dateOf(usec).getFullYear(), dateOf(usec).getMonth(), dateOf(usec).getDate() + count);

/** @param {number} usec @param {number} count */
const yearStart = (usec, count) => midnight(dateOf(usec).getFullYear() + count, 0);

/** @type {Map<string, {label: string, around: (usec: number) => Period}>} */
export const NAMED_PERIODS = new Map([
  ["week", { label: "Last 7 days", around: (usec) => ({ from: usec - 7 * DAY, to: usec }) }],
  ["this-month", { label: "This month", around: (usec) => ({ from: monthStart(usec, 0), to: usec }) }],
  ["last-month", { label: "Last month", around: (usec) => ({ from: monthStart(usec, -1), to: monthStart(usec, 0) }) }],
  ["this-year", { label: "This year", around: (usec) => ({ from: yearStart(usec, 0), to: usec }) }],
  ["last-year", { label: "Last year", around: (usec) => ({ from: yearStart(usec, -1), to: yearStart(usec, 0) }) }],
]);

/**
 * YYYY-MM-DD
 * @param {number} usec
 */
export const isoDate = (usec) => dateTime(usec).slice(0, 10);

/**
 * From the start of the day FIRST to the end of the day LAST; null unless both are dates after 1970.
 * @param {string} first @param {string} last
 */
export function periodOfDates(first, last) {
  const [from, lastDay] = [first, last].map((text) => new Date(`${text}T00:00`).getTime() * 1000);
  const areValid = isoDate(from) === first && isoDate(lastDay) === last && from > 365 * DAY;
  return areValid ? { from, to: dayStart(lastDay, 1) } : null;
}

/**
 * Divides a period into days, or a long one into months. The borders include both ends.
 * @param {Period} period
 */
export function divide({ from, to }) {
  const isDaily = to - from <= DAYS_MAX * DAY;
  const months = Math.ceil((to - from) / (28 * DAY) / INTERVALS_MAX);
  const next = (/** @type {number} */ usec) => (isDaily ? dayStart(usec, 1) : monthStart(usec, months));
  const borders = [from];
  for (let usec = next(from); usec < to; usec = next(usec)) borders.push(usec);
  const longUnit = months > 1 ? `${months} months` : "month";
  return { borders: [...borders, to], unit: isDaily ? "day" : longUnit, isDaily };
}
