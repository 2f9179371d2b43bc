// Keeps the open view in step with the address and, while the page is live, with the cluster.

import { current, usecOf } from "./address.js";
import { ApiError, get } from "./api.js";
import { createHeader } from "./header.js";
import { listenForShortcuts } from "./shortcuts.js";
import { createTimeBar } from "./time_bar.js";
import { listenForActions } from "./ui/actions.js";
import { h, update } from "./ui/dom.js";
import { errorState } from "./ui/parts.js";
import { openView } from "./views/index.js";

const POLL_MSEC = 2000;
/** A view that is slow to load is refreshed less often, so that it keeps the server busy a fifth of the time at most. */
const IDLE_FACTOR = 4;

class Application {
  /** @param {ClusterReply} cluster @param {(cause: "logged out" | "refused") => void} end */
  constructor(cluster, end) {
    this.cluster = cluster;
    this.end = end;
    this.startUsec = cluster.history_start_usec || cluster.meta.as_of.now_usec;
    this.header = createHeader(cluster, () => end("logged out"));
    this.timeBar = createTimeBar();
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
    this.timer = 0;
  }

  start() {
    document.body.replaceChildren(h("div", { class: "top" }, this.header.element, this.timeBar.element), this.banner, this.main);
    listenForShortcuts({ "[": this.timeBar.stepBack, "]": this.timeBar.stepForward, l: this.timeBar.goLive, "/": this.header.focusSearch });
    listenForActions(this.main, () => this.refresh(false));
    addEventListener("hashchange", () => this.refresh(false));
    this.refresh(false);
  }

  /**
   * One load runs at a time, and only the latest address is loaded after it.
   * @param {boolean} isPoll
   */
  async refresh(isPoll) {
    this.isOutdated = this.isLoading;
    if (this.isLoading) return;
    const began = performance.now();
    clearTimeout(this.timer);
    this.isLoading = true;
    this.main.setAttribute("aria-busy", String(!isPoll));
    if (!isPoll || !document.hidden) await this.load(isPoll).catch((error) => this.showError(error));
    this.isLoading = false;
    if (this.isOutdated) {
      this.refresh(false);
      return;
    }
    this.main.setAttribute("aria-busy", "false");
    this.timer = window.setTimeout(() => this.refresh(true), Math.max(POLL_MSEC, IDLE_FACTOR * (performance.now() - began)));
  }

  /** @param {boolean} isPoll */
  async load(isPoll) {
    const { params } = current();
    const hash = location.hash;
    const at = params.get("at") || null;
    const view = this.showView();
    if (isPoll || !at) this.cluster = await get("cluster");
    const liveUsec = this.cluster.meta.as_of.now_usec;
    const usec = at ? usecOf(at) || (await get("cluster", { at })).meta.as_of.now_usec : liveUsec;
    const moment = { at, usec, liveUsec: Math.max(liveUsec, usec), startUsec: this.startUsec };
    if (hash === location.hash) this.timeBar.show(moment);
    if (!isPoll || !at || this.needsRetry) {
      await view.load(moment, params);
      this.loadedHash = hash;
      this.needsRetry = false;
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
    if (error instanceof ApiError && error.status === 401) {
      this.end("refused");
    } else if (isTransient && this.loadedHash === location.hash) {
      update(this.banner, h("p", { class: "notice warn" }, `${error.message} Showing the last data received; retrying.`));
    } else {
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
