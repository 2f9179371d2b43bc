// Asks every two seconds whether the cluster can confirm what it answers. A confirmation lapses by itself, so a server
// that hangs needs no time-out to be noticed.

import { get, leader } from "./api.js";

const CHECK_MSEC = 2000;
const RECHECK_MSEC = 500;
/** Longer than a check takes that first goes to a hung controller. */
const LAPSE_MSEC = 5000;

export class Connection {
  /** @param {() => void} changed is called after every check, and when the confirmation lapses */
  constructor(changed) {
    this.changed = changed;
    /** @type {"checking" | "confirmed" | "unconfirmed"} */
    this.state = "checking";
    /** Why it is not confirmed, as a sentence. */
    this.cause = "";
    /** @type {ControllersReply | null} The last one that was confirmed. */
    this.reply = null;
    /** Counts the ends of outages. A check that was only slow is none. */
    this.recoveries = 0;
    this.hasFailed = false;
    this.lapseTimer = 0;
    this.checkTimer = 0;
    this.isChecking = false;
  }

  start() {
    document.addEventListener("visibilitychange", () => this.check());
    this.expectConfirmation();
    this.check();
  }

  expectConfirmation() {
    clearTimeout(this.lapseTimer);
    this.lapseTimer = window.setTimeout(() => this.lose(document.hidden ? "This tab was in the background." : "The cluster does not answer."), LAPSE_MSEC);
  }

  /** @param {string} cause */
  lose(cause) {
    clearTimeout(this.lapseTimer);
    this.state = "unconfirmed";
    this.cause = cause;
    this.changed();
  }

  async check() {
    if (this.isChecking || document.hidden) return;
    const began = performance.now();
    clearTimeout(this.checkTimer);
    this.isChecking = true;
    /** @type {ControllersReply | Error} */
    const reply = await get("controllers").catch((error) => error);
    this.isChecking = false;
    const hasFailed = reply instanceof Error || !reply.confirmed;
    if (this.hasFailed && !hasFailed) this.recoveries++;
    this.hasFailed = hasFailed;
    leader.exists = reply instanceof Error || reply.confirmed;
    if (reply instanceof Error) {
      this.lose(reply.message);
    } else if (!reply.confirmed) {
      this.lose("The controllers have no leader, so nothing can be submitted or scheduled.");
    } else {
      this.state = "confirmed";
      this.reply = reply;
      this.expectConfirmation();
      this.changed();
    }
    const pause = this.state === "confirmed" ? CHECK_MSEC : RECHECK_MSEC;
    this.checkTimer = window.setTimeout(() => this.check(), began + pause - performance.now());
  }
}
