// The card on a job's page that shows and follows its output. The text only ever goes into text nodes.

import { ApiError } from "../api.js";
import { byteSize } from "../format.js";
import { button, h, update } from "../ui/dom.js";
import { Follower } from "./follower.js";
import { Screen } from "./screen.js";

const KIB = 1024;
/** How much of a file's end is read at first, and after each click on "Show more". */
const WINDOWS = [128 * KIB, 1024 * KIB, 4096 * KIB];
const KEPT_CHARACTERS = 2 * WINDOWS[WINDOWS.length - 1];

/** The scrolling text, with marks between the parts that do not continue each other. */
class Log {
  constructor() {
    this.element = h("pre", { id: "log", class: "log", tabindex: 0, role: "region", "aria-label": "Output" });
    this.screen = new Screen();
    /** @type {Text | null} the screen's open lines; null after a mark */
    this.open = null;
    this.characters = 0;
  }

  /**
   * Stays at the end, unless the user has scrolled away from it.
   * @param {() => void} change
   */
  keepPosition(change) {
    const { scrollHeight, scrollTop, clientHeight } = this.element;
    change();
    if (scrollHeight - scrollTop - clientHeight < 24) this.element.scrollTop = this.element.scrollHeight;
  }

  /** @param {Uint8Array} bytes */
  write(bytes) {
    this.keepPosition(() => {
      const open = this.open || this.element.appendChild(new Text());
      const closed = this.screen.write(bytes);
      const text = closed + this.screen.openText;
      let same = 0; // Leaving the equal start alone keeps the user's selection.
      while (same < open.length && open.data[same] === text[same]) same++;
      this.characters += text.length - open.length;
      open.replaceData(same, open.length, text.slice(same));
      this.open = closed ? open.splitText(closed.length) : open;
      for (let first; this.characters > KEPT_CHARACTERS && (first = this.element.firstChild) && first !== this.open; first.remove()) {
        this.characters -= first instanceof Text ? first.length : 0;
      }
    });
  }

  /** @param {string} text */
  mark(text) {
    const last = this.element.lastChild;
    this.keepPosition(() => {
      if (last instanceof HTMLElement) last.append(` · ${text}`);
      else this.element.append(h("span", { class: "mark" }, text));
    });
    this.screen = new Screen();
    this.open = null;
  }
}

export class OutputPanel {
  constructor() {
    this.status = h("p", { class: "muted" });
    this.problem = h("div", {});
    this.body = h("div", {});
    this.more = button("Show more", () => this.restart(this.isStderr, this.size + 1), { id: "more-output", hidden: true });
    this.streams = ["Standard output", "Standard error"].map((label, i) => button(label, () => this.restart(i === 1, 0), { id: `stream-${i + 1}` }));
    this.switch = h("div", { class: "joined" }, this.streams);
    this.element = h("section", { id: "output", class: "card", hidden: true },
      h("div", { class: "title-row" }, h("h2", {}, "Output"), h("div", { class: "toolbar" }, this.more, this.switch)),
      this.status, this.problem, this.body);
    /** @type {OutputTarget | null} */
    this.target = null;
    /** @type {Follower | null} */
    this.follower = null;
    /** @type {Follower | null} the one that waits for the server */
    this.busy = null;
    this.isStderr = false;
    this.size = 0;
    this.isComplete = false;
  }

  /**
   * Returns at once: the page does not wait for a node.
   * @param {OutputTarget | null} target
   */
  show(target) {
    const old = this.target;
    this.target = target;
    this.element.hidden = !target;
    if (!target) return;
    this.switch.hidden = !target.hasStderr;
    if (!old || old.job !== target.job || old.run !== target.run) this.restart(this.isStderr && target.hasStderr, 0);
    else if (!this.isComplete || !target.hasEnded) this.poll();
  }

  /** @param {boolean} isStderr @param {number} size an index of WINDOWS */
  restart(isStderr, size) {
    if (!this.target) return;
    const log = new Log();
    this.isStderr = isStderr;
    this.size = size;
    this.follower = new Follower({ job: this.target.job, run: this.target.run, isStderr }, WINDOWS[size], log);
    this.streams.forEach((stream, i) => stream.setAttribute("aria-pressed", String(isStderr === (i === 1))));
    this.more.hidden = true;
    this.body.replaceChildren(log.element);
    update(this.status, "Reading…");
    update(this.problem);
    this.poll();
  }

  async poll() {
    const { follower, target } = this;
    if (!follower || !target || this.busy === follower) return;
    this.busy = follower;
    this.isComplete = false;
    const error = await follower.catchUp().then(() => null, (failure) => failure);
    if (follower !== this.follower) return;
    this.busy = null;
    this.isComplete = target.hasEnded && (error ? !(error instanceof ApiError && error.isTransient) : follower.isAtEnd);
    this.more.hidden = !follower.hasSkipped || this.size === WINDOWS.length - 1;
    const { file } = follower;
    const state = target.hasEnded ? "" : " · following";
    update(this.status, file && `${file.path} · ${file.size ? byteSize(file.size) : "empty"} · read on ${file.node}${target.isPast ? " now" : state}`);
    update(this.problem, error && h("p", { class: "notice warn", role: "status" }, error.message));
  }
}
