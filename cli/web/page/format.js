// Numbers and times as text. Times are in the browser's zone.

export const SECOND = 1e6;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;
export const JOULES_PER_KWH = 3.6e6;
export const NONE = "–";

/** @param {number} value */
const pad = (value) => String(value).padStart(2, "0");

/** @param {number} usec */
export const toSeconds = (usec) => Math.floor(usec / SECOND);

/** @param {number} value */
export const count = (value) => value.toLocaleString("en-US");

/** @param {number} value @param {string} noun */
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

/** @param {number} part @param {number} whole */
export const percent = (part, whole) => (whole ? `${Math.round(100 * part / whole)}%` : NONE);

/** @param {number} seconds */
export function hours(seconds) {
  const digits = seconds >= 360000 || !seconds ? 0 : seconds >= 3600 ? 1 : 2;
  return (seconds / 3600).toLocaleString("en-US", { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** @param {number | null} joules */
export function kilowattHours(joules) {
  if (joules === null) return NONE;
  const value = joules / JOULES_PER_KWH;
  const digits = value >= 100 ? 0 : value >= 1 ? 1 : 3;
  return value.toLocaleString("en-US", { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** As in Slurm, a status has these numbers in place of a signal. */
const PSEUDO_SIGNALS = new Map([[53, "its input or output file could not be opened"], [125, "out of memory"]]);

/** @param {{exit_code: number, signal: number}} end */
export function exitStatus({ exit_code: code, signal }) {
  if (!signal) return `exit code ${code}`;
  return PSEUDO_SIGNALS.get(signal) || `signal ${signal}`;
}

/** @param {number} mib */
export const memory = (mib) => (mib >= 1024 ? `${count(Math.round(mib / 102.4) / 10)} GiB` : `${mib} MiB`);

/** @param {number} bytes */
export function byteSize(bytes) {
  if (bytes < 1024) return plural(bytes, "byte");
  return bytes < 1024 * 1024 ? `${Math.round(bytes / 1024)} KiB` : memory(Math.round(bytes / 104857.6) / 10);
}

/** @param {number} usec */
export function clock(usec) {
  const date = new Date(usec / 1000);
  return `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
}

/** @param {number | null} usec */
export function dateTime(usec) {
  if (!usec) return NONE;
  const date = new Date(usec / 1000);
  return `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())} ${clock(usec)}`;
}

/** @param {number} usec */
export const day = (usec) => new Date(usec / 1000).toLocaleDateString("en-US", { month: "short", day: "numeric" });

/**
 * In its two largest units.
 * @param {number} usec
 */
export function duration(usec) {
  if (usec > 0 && usec < SECOND) return "< 1 s";
  const seconds = toSeconds(usec);
  const parts = [Math.floor(seconds / 86400), Math.floor(seconds / 3600) % 24, Math.floor(seconds / 60) % 60, seconds % 60];
  const first = parts.findIndex((part) => part > 0);
  const words = parts.map((part, i) => (part ? `${part} ${["d", "h", "min", "s"][i]}` : ""));
  return first < 0 ? "0 s" : words.slice(first, first + 2).join(" ").trim();
}
