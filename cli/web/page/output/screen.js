// Turns a program's output into plain text that reads as it would on a terminal.
//
// A carriage return, a backspace, "cursor up" and "erase line" act, because progress bars use them. Other escape
// sequences are dropped. Other control characters, bidirectional overrides and invalid UTF-8 become U+FFFD.
/* eslint-disable no-control-regex */

const LINE_MAX = 16384;
const ESCAPE_MAX = 1024;
/** How many lines a progress bar can go up. */
const OPEN_LINES = 64;

/** A control sequence, a control string, another escape sequence, a movement, or text. */
const TOKEN = /\x1b\[([0-?]*)[ -/]*([@-~])|\x1b[\]PX^_][^\x07\x1b\n]*(?:\x07|\x1b\\)|\x1b[ -/]*[0-~]|([\r\n\b\x07])|([^\x1b\r\n\b\x07]{1,4096}|\x1b)/g;
const UNFINISHED_ESCAPE = /\x1b(?:\[[0-?]*[ -/]*|[\]PX^_][^\x07\x1b\n]*\x1b?|[ -/]*)$/;
const UNPRINTABLE = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;

export class Screen {
  constructor() {
    this.decoder = new TextDecoder();
    this.unfinished = "";
    this.lines = [""];
    this.row = 0;
    this.column = 0;
  }

  /**
   * Gives the lines that can no longer change. openText has the others.
   * @param {Uint8Array} bytes
   */
  write(bytes) {
    const text = this.unfinished + this.decoder.decode(bytes, { stream: true });
    this.unfinished = (UNFINISHED_ESCAPE.exec(text.slice(-ESCAPE_MAX)) || [""])[0];
    for (const [, argument, command, movement, plain] of text.slice(0, text.length - this.unfinished.length).matchAll(TOKEN)) {
      if (plain) this.print(plain.replace(UNPRINTABLE, "\ufffd"));
      else if (movement) this.move(movement);
      else if (command) this.control(command, parseInt(argument, 10) || 0);
    }
    const closed = this.lines.splice(0, Math.max(0, Math.min(this.row, this.lines.length - OPEN_LINES)));
    this.row -= closed.length;
    return closed.map((line) => `${line}\n`).join("");
  }

  get openText() {
    return this.lines.join("\n");
  }

  /** @param {string} text */
  print(text) {
    if (this.column >= LINE_MAX) this.move("\n");
    const line = this.lines[this.row];
    this.lines[this.row] = line.slice(0, this.column).padEnd(this.column) + text + line.slice(this.column + text.length);
    this.column += text.length;
  }

  /** @param {string} character */
  move(character) {
    if (character === "\b") this.column = Math.max(0, this.column - 1);
    if (character === "\r" || character === "\n") this.column = 0;
    if (character === "\n" && ++this.row === this.lines.length) this.lines.push("");
  }

  /** @param {string} command @param {number} argument */
  control(command, argument) {
    if (command === "A") this.row = Math.max(0, this.lines.length - OPEN_LINES, this.row - (argument || 1));
    if (command === "G" && argument <= 1) this.column = 0;
    if (command === "K" && argument !== 1) this.lines[this.row] = argument ? "" : this.lines[this.row].slice(0, this.column);
  }
}
