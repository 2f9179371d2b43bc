// Reads what is new in a job's output file, piece by piece, through requeues and truncations.

import { getWithLeader } from "../api.js";
import { byteSize } from "../format.js";

/** So many bytes are read a second time, to see whether the file is still the same. */
const OVERLAP_BYTES = 256;
const NEWLINE = 10;

export class Follower {
  /**
   * @param {OutputSource} source
   * @param {number} windowBytes how far from its end a file is read
   * @param {OutputSink} sink
   */
  constructor(source, windowBytes, sink) {
    this.source = source;
    this.windowBytes = windowBytes;
    this.sink = sink;
    /** @type {OutputReply | null} the last piece that was taken */
    this.file = null;
    this.position = 0;
    this.overlap = new Uint8Array(0);
    this.hasSkipped = false;
  }

  /** @param {number} offset @param {number | null} run @returns {Promise<OutputPiece>} */
  async read(offset, run) {
    /** @type {OutputReply} */
    const reply = await getWithLeader(`output/${this.source.job}`, { run, offset, stderr: this.source.isStderr ? "true" : null });
    return { ...reply, bytes: Uint8Array.from(atob(reply.base64), (character) => character.charCodeAt(0)) };
  }

  /** @param {number | null} run */
  readOn(run) {
    return this.read(this.position - this.overlap.length, run);
  }

  /** @param {OutputPiece} piece */
  continues({ path, offset, bytes }) {
    return this.file !== null && path === this.file.path && offset === this.position - this.overlap.length
      && this.overlap.every((byte, i) => bytes[i] === byte);
  }

  /** @param {OutputPiece} piece @param {number} from the first of its bytes to show */
  take(piece, from) {
    if (piece.bytes.length > from) this.sink.write(piece.bytes.subarray(from));
    this.file = piece;
    this.position = piece.offset + piece.bytes.length;
    this.overlap = piece.bytes.slice(-OVERLAP_BYTES);
  }

  /** @param {number} shownBytes of this file so far */
  async readEnd(shownBytes) {
    const piece = await this.read(-this.windowBytes, this.source.run);
    const isCut = piece.offset > shownBytes;
    if (isCut) this.sink.mark(`${byteSize(piece.offset - shownBytes)} not shown`);
    this.hasSkipped = this.hasSkipped || isCut;
    this.take(piece, isCut ? piece.bytes.subarray(0, -1).indexOf(NEWLINE) + 1 : 0);
  }

  /**
   * The last lines of a run are often written after the poll before its end.
   * @param {OutputReply} old
   */
  async finishFile(old) {
    const piece = await this.readOn(old.run).catch(() => null);
    if (piece && this.continues(piece)) this.take(piece, this.overlap.length);
  }

  /** Takes one piece. */
  async step() {
    const old = this.file;
    if (!old) return this.readEnd(0);
    const piece = await this.readOn(this.source.run);
    if (piece.path !== old.path) await this.finishFile(old);
    if (piece.run !== old.run) this.sink.mark(`Run ${piece.run}`);
    if (!this.continues(piece)) {
      this.sink.mark(piece.path === old.path ? "The file was truncated" : piece.path);
      this.file = null;
      return this.readEnd(0);
    }
    if (piece.size - this.position > 2 * this.windowBytes) return this.readEnd(this.position);
    return this.take(piece, this.overlap.length);
  }

  /** Reads to the present end of the file, but a job that writes fast cannot keep it going. */
  async catchUp() {
    const pieceBytes = 128 * 1024;
    for (let pieces = 2 + 2 * this.windowBytes / pieceBytes; pieces > 0; pieces--) {
      await this.step();
      if (this.isAtEnd) return;
    }
  }

  get isAtEnd() {
    return this.file !== null && this.position >= this.file.size;
  }
}
