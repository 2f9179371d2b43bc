// The controls that select the moment. They only change the address; every view follows that.

import { atEntry, current, replaceWith } from "./address.js";
import { get } from "./api.js";
import { DAY, HOUR, SECOND, clock, dateTime, day, duration, toSeconds } from "./format.js";
import { button, h, update } from "./ui/dom.js";
import { entryLink } from "./ui/links.js";

const RANGES = { Hour: HOUR, Day: DAY, Week: 7 * DAY, Month: 30 * DAY, All: Number.MAX_SAFE_INTEGER };

class TimeBar {
  /** @param {HTMLElement} status says whether the page is live */
  constructor(status) {
    /** @type {Moment} */
    this.moment = { at: null, usec: 0, liveUsec: 0, startUsec: 0, isPoll: false };
    this.range = { from: 0, to: 0 };
    this.isDragging = false;
    /**
     * The address of the last step, while its event is described.
     * @type {string | null}
     */
    this.steppedTo = null;
    this.steps = Promise.resolve();

    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    this.slider = h("input", { id: "slider", type: "range", step: "any", "aria-label": "Moment" });
    this.exact = h("input", { id: "moment", type: "datetime-local", step: 1, "aria-label": `Moment in ${zone}`, title: zone });
    this.length = h("select", { "aria-label": "Range of the slider", title: "Range of the slider" },
      Object.entries(RANGES).map(([label, usec]) => h("option", { value: usec, selected: label === "Week" }, label)));
    this.live = button("Go live", () => this.goLive(), { id: "live", title: "Follow the present ( l )", hidden: true });
    this.firstLabel = h("span");
    this.lastLabel = h("span");
    this.note = h("span", { id: "moment-note", class: "note" });
    this.element = h("div", { class: "time-bar", role: "region", "aria-label": "Time" },
      h("div", { class: "joined" },
        button("‹ Event", () => this.step("previous"), { id: "previous-event", title: "Previous event ( [ )" }),
        button("Event ›", () => this.step("next"), { id: "next-event", title: "Next event ( ] )" })),
      this.exact,
      h("div", { class: "track" }, this.slider, h("div", { class: "ends" }, this.firstLabel, this.note, this.lastLabel)),
      this.length, this.live, status);
    this.listen();
  }

  listen() {
    this.slider.addEventListener("input", () => this.goTo(this.slider.valueAsNumber * SECOND));
    this.slider.addEventListener("pointerdown", () => { this.isDragging = true; });
    for (const type of ["pointerup", "pointercancel"]) addEventListener(type, () => { this.isDragging = false; });
    this.exact.addEventListener("change", () => this.exact.value && this.goTo(new Date(this.exact.value).getTime() * 1000));
    this.length.addEventListener("change", () => {
      this.range = { from: 0, to: 0 };
      this.show(this.moment);
    });
  }

  goLive() {
    replaceWith({ at: null });
  }

  /** @param {number} usec */
  goTo(usec) {
    if (toSeconds(usec) >= toSeconds(this.moment.liveUsec)) this.goLive();
    else replaceWith({ at: Math.max(toSeconds(usec), Math.ceil(this.moment.startUsec / SECOND)) });
  }

  /**
   * Steps are queued, so that each starts where the last one ended.
   * @param {"previous" | "next"} seek
   */
  step(seek) {
    this.steps = this.steps.then(async () => {
      /** @type {EntryReply} */
      const entry = await get("entry", { at: current().params.get("at"), seek });
      if (entry.position && entry.time_usec) {
        this.steppedTo = atEntry(entry.position, entry.time_usec);
        replaceWith({ at: this.steppedTo });
        update(this.note, entryLink(entry.position, entry.time_usec), " ", entry.events.map((event) => event.text).join("; "));
      } else {
        this.steppedTo = current().params.get("at") || "";
        update(this.note, `No ${seek === "next" ? "later" : "earlier"} event that you may see.`);
      }
    }).catch((error) => update(this.note, error.message));
  }

  /**
   * The range ends at the present if it can, and otherwise stays put while it contains the moment.
   * @param {Moment} moment
   */
  chooseRange({ usec, liveUsec, startUsec }) {
    const length = Number(this.length.value);
    if (usec >= liveUsec - length) return { from: Math.max(startUsec, liveUsec - length), to: liveUsec };
    if (usec >= this.range.from && usec <= this.range.to) return this.range;
    const from = Math.max(startUsec, usec - length / 2);
    return { from, to: from + length };
  }

  /** @param {Moment} moment */
  show(moment) {
    this.moment = moment;
    if (!this.isDragging) {
      this.range = this.chooseRange(moment);
      this.slider.min = String(toSeconds(this.range.from));
      this.slider.max = String(Math.max(toSeconds(this.range.to), toSeconds(this.range.from) + 1));
      this.slider.value = moment.at ? String(moment.usec / SECOND) : this.slider.max;
    }
    this.slider.setAttribute("aria-valuetext", moment.at ? dateTime(moment.usec) : "The present");
    if (document.activeElement !== this.exact) this.exact.value = dateTime(moment.usec).replace(" ", "T");
    this.firstLabel.textContent = `${day(this.range.from)} ${clock(this.range.from).slice(0, 5)}`;
    this.lastLabel.textContent = this.range.to >= moment.liveUsec ? "now" : `${day(this.range.to)} ${clock(this.range.to).slice(0, 5)}`;
    this.live.hidden = !moment.at;
    this.element.classList.toggle("past", Boolean(moment.at));
    if ((moment.at || "") !== this.steppedTo) update(this.note, moment.at && `Viewing the past: ${duration(moment.liveUsec - moment.usec)} ago`);
  }
}

/** @param {HTMLElement} status */
export function createTimeBar(status) {
  const bar = new TimeBar(status);
  return {
    element: bar.element,
    show: bar.show.bind(bar),
    goLive: () => bar.goLive(),
    stepBack: () => bar.step("previous"),
    stepForward: () => bar.step("next"),
  };
}
