// Keeps the open view in step with the address and, while the page is live, with the cluster.

import { current, usecOf } from "./address.js";
import { ApiError, get } from "./api.js";
import { Connection } from "./connection.js";
import { createHeader } from "./header.js";
import { listenForShortcuts } from "./shortcuts.js";
import { createStatus } from "./status.js";
import { createTimeBar } from "./time_bar.js";
import { listenForActions } from "./ui/actions.js";
import { resultArea } from "./ui/dialogs.js";
import { h, update } from "./ui/dom.js";
import { errorState } from "./ui/parts.js";
import { openView } from "./views/index.js";
import { setClusterZone } from "./zone.js";

const POLL_MSEC = 2000;
/** A view that is slow to load is refreshed less often, so that it keeps the server busy a fifth of the time at most. */
const IDLE_FACTOR = 4;

/**
 * A pager is below its list, and the next page is read from the top.
 * @param {MouseEvent} click
 */
function showStartOfPage({ target }) {
  const list = target instanceof Element && target.matches(".pager a[href]") && target.closest(".card");
  if (list) list.scrollIntoView();
}

class Application {
  /** @param {ClusterReply} cluster @param {(cause: "logged out" | "refused") => void} end */
  constructor(cluster, end) {
    this.cluster = cluster;
    this.end = end;
    this.startUsec = cluster.history_start_usec || cluster.meta.as_of.now_usec;
    this.header = createHeader(cluster, () => end("logged out"));
    this.status = createStatus();
    this.timeBar = createTimeBar(this.status.element);
    this.connection = new Connection(() => this.followConnection());
    this.banner = h("div", { id: "banner", role: "status" });
    this.problem = h("div", { id: "problem" });
    this.main = h("main", { tabindex: -1 });
    /** @type {View | null} */
    this.view = null;
    this.path = "";
    this.loadedHash = "";
    this.isLoading = false;
    this.isOutdated = false;
    this.needsRetry = false;
    /** When the view was last loaded, by the cluster's clock and by the page's. */
    this.loaded = { usec: 0, msec: 0 };
    /** Why the view is behind the cluster, or "". */
    this.viewProblem = "";
    /** As in the connection, so that a load knows whether it has met an outage. */
    this.recoveries = 0;
    this.lastLoadMsec = 0;
    this.timer = 0;
  }

  start() {
    document.body.replaceChildren(h("div", { class: "top" }, this.header.element, this.timeBar.element), this.banner, this.main, resultArea);
    setClusterZone(this.cluster.time_zone);
    listenForShortcuts({ "[": this.timeBar.stepBack, "]": this.timeBar.stepForward, l: this.timeBar.goLive, "/": this.header.focusSearch });
    listenForActions(this.main, () => this.refresh(false));
    this.main.addEventListener("click", showStartOfPage);
    addEventListener("hashchange", () => this.refresh(false));
    this.showStatus();
    this.connection.start();
    this.refresh(false);
  }

  showStatus() {
    const isPast = Boolean(current().params.get("at"));
    this.status.show({ connection: this.connection, dataUsec: this.loaded.usec, viewProblem: this.viewProblem, isPast });
  }

  /** After an outage, the view counts as confirmed only once it has been loaded again. */
  followConnection() {
    if (this.recoveries !== this.connection.recoveries) {
      this.recoveries = this.connection.recoveries;
      this.viewProblem = "The cluster answers again, and this view is being loaded.";
      this.refresh(true);
    }
    this.showStatus();
  }

  /**
   * One load runs at a time, and only the latest address is loaded after it.
   * @param {boolean} isPoll
   */
  async refresh(isPoll) {
    this.isOutdated = this.isOutdated || (this.isLoading && !isPoll);
    if (!isPoll) {
      this.showView(); // At once, because in an outage the load of the last view can take long.
      this.main.setAttribute("aria-busy", "true");
    }
    if (this.isLoading) return;
    const [began, recoveries] = [performance.now(), this.recoveries];
    clearTimeout(this.timer);
    this.isLoading = true;
    if (!isPoll || !document.hidden) await this.load(isPoll).catch((error) => this.showError(error));
    this.isLoading = false;
    this.showStatus();
    if (this.isOutdated || recoveries !== this.recoveries) {
      const isRequested = this.isOutdated;
      this.isOutdated = false;
      this.refresh(!isRequested);
      return;
    }
    this.main.setAttribute("aria-busy", "false");
    // One slow load may have waited for a controller, so it takes two to slow the refresh.
    const tookMsec = performance.now() - began;
    const idleMsec = this.needsRetry ? 0 : IDLE_FACTOR * Math.min(tookMsec, this.lastLoadMsec);
    this.lastLoadMsec = tookMsec;
    this.timer = window.setTimeout(() => this.refresh(true), Math.max(POLL_MSEC, idleMsec));
  }

  /** @param {boolean} isPoll */
  async load(isPoll) {
    const { params } = current();
    const [hash, recoveries] = [location.hash, this.recoveries];
    const at = params.get("at") || null;
    const view = this.showView();
    if (isPoll || !at) this.cluster = await get("cluster");
    const liveUsec = this.cluster.meta.as_of.now_usec;
    const usec = at ? usecOf(at) || (await get("cluster", { at })).meta.as_of.now_usec : liveUsec;
    const isBehind = this.needsRetry || this.viewProblem !== "";
    const moment = { at, usec, liveUsec: Math.max(liveUsec, usec), startUsec: this.startUsec, isPoll: isPoll && !isBehind };
    if (hash === location.hash) this.timeBar.show(moment);
    const isDue = !at && performance.now() - this.loaded.msec >= (view.refreshMsec || 0);
    if (!moment.isPoll || isDue) {
      await view.load(moment, params);
      if (view !== this.view) return;
      this.loadedHash = hash;
      this.loaded = { usec: liveUsec, msec: performance.now() };
      this.needsRetry = false;
      if (recoveries === this.recoveries) this.viewProblem = "";
      this.main.classList.remove("failed");
      update(this.problem);
    }
    update(this.banner, this.cluster.warnings.map((warning) => h("p", { class: "notice warn" }, `Warning: ${warning.description}.`)));
  }

  showView() {
    const { view: name, argument } = current();
    this.header.show(name);
    if (this.view && this.path === `${name}/${argument}`) return this.view;
    const isFirst = !this.view;
    this.path = `${name}/${argument}`;
    this.view = openView(name, argument);
    this.loaded = { usec: 0, msec: 0 };
    document.title = `${this.view.title} · ${this.cluster.name} · Muster`;
    update(this.problem);
    this.main.classList.remove("failed");
    this.main.replaceChildren(this.view.element, this.problem);
    if (!isFirst) this.main.focus({ preventScroll: true });
    scrollTo(0, 0);
    return this.view;
  }

  /**
   * What is on screen stays only if it is the right content for the address, merely late.
   * @param {Error} error
   */
  showError(error) {
    const isTransient = error instanceof ApiError && error.isTransient;
    this.needsRetry = isTransient;
    this.viewProblem = isTransient ? error.message : "";
    if (error instanceof ApiError && error.status === 401) {
      this.end("refused");
    } else if (!this.isOutdated && (!isTransient || this.loadedHash !== location.hash)) {
      this.main.classList.add("failed");
      update(this.problem, errorState(error, isTransient));
    }
  }
}

/**
 * Resolves when the user logs out or the token stops working.
 * @param {ClusterReply} cluster @returns {Promise<"logged out" | "refused">}
 */
export const runApplication = (cluster) => new Promise((resolve) => new Application(cluster, resolve).start());
