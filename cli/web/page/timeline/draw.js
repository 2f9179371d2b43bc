// Paints a scene: left of the moment what happened, right of it what the scheduler expected then.

import { clock, day } from "../format.js";
import { themeColor } from "../ui/theme.js";
import { timeTicks } from "../ui/ticks.js";
import { jobColor } from "./colors.js";

export const AXIS_HEIGHT = 44;
const TICK_SPACING = 90;
/** @type {SpanKind[]} */
const CELL_ORDER = ["job", "planned", "reserved", "drained", "down"];

class Painter {
  /** @param {CanvasRenderingContext2D} context @param {Scene} scene @param {Period} period @param {number} width */
  constructor(context, scene, period, width) {
    this.context = context;
    this.scene = scene;
    this.period = period;
    this.width = width;
    /** @type {Map<string, string>} */
    this.colors = new Map();
    /** @type {Map<string, CanvasPattern | null>} */
    this.patterns = new Map();
  }

  /** @param {string} name */
  color(name) {
    if (!this.colors.has(name)) this.colors.set(name, themeColor(name));
    return this.colors.get(name) || "";
  }

  /** @param {string} name of a color */
  hatching(name) {
    const tile = this.patterns.has(name) ? null : Object.assign(document.createElement("canvas"), { width: 6, height: 6 }).getContext("2d");
    if (tile) {
      tile.fillStyle = tile.strokeStyle = this.color(name);
      tile.globalAlpha = 0.6;
      tile.stroke(new Path2D("M-1 7L7 -1M-1 1L1 -1M5 7L7 5"));
      tile.globalAlpha = 0.2;
      tile.fillRect(0, 0, 6, 6);
      this.patterns.set(name, this.context.createPattern(tile.canvas, "repeat"));
    }
    return this.patterns.get(name) || this.color(name);
  }

  /**
   * Kept near the canvas, where coordinates are exact.
   * @param {number} usec
   */
  x(usec) {
    const x = (usec - this.period.from) / (this.period.to - this.period.from) * this.width;
    return Math.min(Math.max(x, -100), this.width + 100);
  }

  /** @param {string | CanvasPattern} style @param {number} alpha @param {[number, number, number, number]} rectangle */
  fill(style, alpha, ...rectangle) {
    this.context.fillStyle = style;
    this.context.globalAlpha = alpha;
    this.context.fillRect(...rectangle);
    this.context.globalAlpha = 1;
  }

  /** @param {string} text @param {string} color @param {number} x @param {number} y */
  text(text, color, x, y) {
    this.context.fillStyle = this.color(color);
    this.context.fillText(text, x, y);
  }

  grid() {
    for (const { y, height } of this.scene.rows) this.fill(this.color("lane"), 1, 0, y, this.width, height);
    this.context.textAlign = "center";
    for (const { usec, label, isDate } of timeTicks(this.period, this.width / TICK_SPACING)) {
      const x = Math.round(this.x(usec));
      this.fill(this.color("line"), 1, x, -5, 1, this.scene.height + 5);
      if (x > 20 && x < this.width - 20) this.text(label, isDate ? "text" : "muted", x, -13);
    }
    this.context.textAlign = "left";
  }

  /**
   * Writes the first of TEXTS that fits.
   * @param {string[]} texts @param {string} color @param {Period} across @param {Box} box
   */
  label(texts, color, across, { y, height }) {
    const left = Math.max(across.from, 0) + 4;
    const room = Math.min(across.to, this.width) - left - 3;
    const text = height >= 12 && room > 12 && texts.find((candidate) => this.context.measureText(candidate).width <= room);
    if (text) this.text(text, color, left, y + height / 2);
  }

  /** @param {Box} box @param {Period} shown the part of the time axis that the layer has @param {boolean} isFuture */
  box(box, shown, isFuture) {
    const { span, y } = box;
    const across = { from: this.x(Math.max(span.from_usec, shown.from)), to: this.x(Math.min(span.to_usec || Infinity, shown.to)) };
    if (across.to <= across.from) return;
    const width = across.to - across.from;
    if (!span.job) {
      this.fill(this.hatching(span.kind), 1, across.from, y, Math.max(width, 1), box.height);
      this.label([span.label || ""], "text", across, box);
      return;
    }
    const color = this.color(jobColor(span.job));
    const height = box.height >= 3 ? box.height - 1 : Math.max(box.height, 1);
    const alpha = span.kind === "planned" ? 0.1 : isFuture ? 0.35 : 1;
    this.fill(color, alpha, across.from, y, width > 3 ? width - 1 : Math.max(width, 0.7), height);
    if (span.kind === "planned") {
      this.context.strokeStyle = color;
      this.context.setLineDash([3, 2]);
      this.context.strokeRect(across.from + 0.5, y + 0.5, Math.max(width - 2, 1), height - 1);
    }
    this.label([`${span.job.id} ${span.job.name}`, span.job.id], isFuture ? "text" : "on-series", across, box);
  }

  /** @param {ChartReply} reply @param {boolean} isFuture */
  cells(reply, isFuture) {
    for (const row of reply.rows) {
      const placed = this.scene.rows.find((other) => other.row.name === row.name);
      for (const kind of CELL_ORDER) {
        const style = kind === "job" ? this.color("busy") : kind === "planned" ? this.color(kind) : this.hatching(kind);
        (row.percent[kind] || []).forEach((percent, i, all) => {
          if (!percent || !placed) return;
          const [left, right] = [i, i + 1].map((edge) => Math.round(this.x(reply.from_usec + (reply.to_usec - reply.from_usec) * edge / all.length)));
          const isLoad = kind === "job" || kind === "planned";
          const height = isLoad ? placed.height : Math.max(3, placed.height * percent / 100);
          this.fill(style, isLoad ? percent / 100 * (isFuture ? 0.5 : 1) : 1, left, placed.y, right - left, height);
        });
      }
    }
  }

  /** @param {Layer} layer @param {Period} shown @param {boolean} isFuture */
  layer(layer, shown, isFuture) {
    this.context.save();
    this.context.beginPath();
    this.context.rect(this.x(shown.from), 0, this.x(shown.to) - this.x(shown.from), this.scene.height);
    this.context.clip();
    this.cells(layer.reply, isFuture);
    for (const box of layer.boxes) this.box(box, shown, isFuture);
    this.context.restore();
  }

  cursor() {
    const { momentUsec, isLive, height } = this.scene;
    const x = Math.round(this.x(momentUsec));
    if (x < 0 || x > this.width) return;
    const label = isLive ? "now" : `${day(momentUsec)} ${clock(momentUsec)}`;
    const width = this.context.measureText(label).width + 12;
    const left = Math.min(Math.max(x - width / 2, 0), this.width - width);
    this.fill(this.color("text"), 1, x - 1, -4, 2, height + 4);
    this.fill(this.color("text"), 1, left, -AXIS_HEIGHT + 2, width, 18);
    this.text(label, "surface", left + 6, -AXIS_HEIGHT + 11.5);
    const hint = ["expected →", "→"].find((text) => left + width + 8 + this.context.measureText(text).width <= this.width);
    if (hint) this.text(hint, "muted", left + width + 8, -AXIS_HEIGHT + 11.5);
    this.context.textAlign = "right";
    this.text("← happened", "muted", left - 8, -AXIS_HEIGHT + 11.5);
  }
}

/** @param {HTMLCanvasElement} canvas @param {Scene} scene @param {Period} period */
export function draw(canvas, scene, period) {
  const context = canvas.getContext("2d");
  canvas.style.height = `${scene.height + AXIS_HEIGHT}px`;
  const width = canvas.clientWidth;
  if (!context || !width) return;
  canvas.width = width * devicePixelRatio;
  canvas.height = (scene.height + AXIS_HEIGHT) * devicePixelRatio;
  context.scale(devicePixelRatio, devicePixelRatio);
  context.translate(0, AXIS_HEIGHT);
  context.font = `11px ${getComputedStyle(canvas).fontFamily}`;
  context.textBaseline = "middle";
  const painter = new Painter(context, scene, period, width);
  painter.grid();
  painter.layer(scene.past, { from: 0, to: scene.momentUsec }, false);
  painter.layer(scene.future, { from: scene.momentUsec, to: Infinity }, true);
  painter.cursor();
}
