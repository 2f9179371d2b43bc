// What `muster suspects` finds in the 30 days before a moment. All views share it, because it reads a month of job records.

import { get } from "./api.js";
import { DAY, toSeconds } from "./format.js";

const PERIOD = 30 * DAY;

/** @type {{at: string | null, msec: number, reply: Promise<SuspectsReply>} | null} */
let latest = null;

/** @param {{at: string | null, usec: number}} moment @param {number} ageMsec how old the answer may be */
export function loadSuspects({ at, usec }, ageMsec) {
  if (latest && latest.at === at && performance.now() - latest.msec < ageMsec) return latest.reply;
  const request = { at, msec: performance.now(), reply: get("suspects", { from: toSeconds(usec - PERIOD), to: toSeconds(usec) + 1 }) };
  latest = request;
  request.reply.catch((error) => {
    if (latest === request && error.isTransient) latest = null;
  });
  return /** @type {Promise<SuspectsReply>} */ (request.reply);
}
