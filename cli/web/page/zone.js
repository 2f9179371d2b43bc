// The server writes the times in its sentences in the cluster's zone. The page shows all times in the browser's.

import { dateTime } from "./format.js";

/**
 * The forms of mu_date_print and why_print_clock. A time without a date is of the same day as the reply.
 * A date can also be the value of a setting, as in StartTime=.
 */
const TIME = /(?<=^|[ (]|[ (](?:\w+Time|Deadline)=)(\d{4}-\d\d-\d\d)T(\d\d:\d\d)(:\d\d)?(?![\w-])|\b(at|by|until|is|deadline,) (\d\d:\d\d)(?![\d:])/;

/** What people wrote: a node's reason, which the server quotes, and the name of a reservation. */
const USERS_TEXT = /"[^]*?"(?=[),;]| on |$)|[Rr]eservation[ =]\S+/;

const TIME_IN_TEXT = new RegExp(`${USERS_TEXT.source}|${TIME.source}`, "g");

/** @type {Intl.DateTimeFormat | null} It writes YYYY-MM-DD HH:MM:SS. */
let clusterFormat = null;

/** @param {string} name of the IANA database; the browser may not know it */
export function setClusterZone(name) {
  /** @type {Intl.DateTimeFormatOptions} */
  const fields = { year: "numeric", month: "2-digit", day: "2-digit", hour: "2-digit", minute: "2-digit", second: "2-digit" };
  try {
    clusterFormat = new Intl.DateTimeFormat("sv-SE", { ...fields, timeZone: name });
  } catch (error) {
    clusterFormat = null;
  }
}

export const knowsClusterZone = () => clusterFormat !== null;

/** @param {Intl.DateTimeFormat} format @param {string} date @param {string} time */
function usecOfClusterTime(format, date, time) {
  const wall = Date.parse(`${date}T${time}Z`);
  const offsetAt = (/** @type {number} */ msec) => Date.parse(`${format.format(msec).replace(" ", "T")}Z`) - msec;
  return Number.isNaN(wall) ? 0 : 1000 * (wall - offsetAt(wall - offsetAt(wall)));
}

/**
 * @param {string | null | undefined} text a date or a sentence of the server's, never a value that a user or a program gave
 * @param {number} nowUsec the time of its reply; without it, only times with a date are converted
 */
export function inBrowserZone(text, nowUsec = 0) {
  const format = clusterFormat;
  if (!text || !format) return text || "";
  return text.replace(TIME_IN_TEXT, (whole, date, minute, second, word, clock) => {
    if (date) {
      const usec = usecOfClusterTime(format, date, minute + (second || ":00"));
      return usec ? dateTime(usec).slice(0, second ? 19 : 16) : whole;
    }
    const usec = clock && nowUsec && usecOfClusterTime(format, format.format(nowUsec / 1000).slice(0, 10), `${clock}:00`);
    if (!usec) return whole;
    const isToday = dateTime(usec).slice(0, 10) === dateTime(nowUsec).slice(0, 10);
    return `${word} ${dateTime(usec).slice(isToday ? 11 : 0, 16)}`;
  });
}
