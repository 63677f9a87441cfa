// Numbers, times and shell commands as text.
// @ts-check

/** @typedef {number | null | undefined} Figure */

const UNKNOWN = "–";

/** @param {Figure} value */
export function count(value) {
  return typeof value === "number" ? Math.round(value).toLocaleString("en-US") : UNKNOWN;
}

/** @param {number} value */
const short = (value) => String(Number(value.toPrecision(3)));

/** Keeps the fraction of a small number. @param {Figure} value */
export const rate = (value) => typeof value === "number" && value < 100 ? short(value) :
  count(value);

/** @param {Figure} value */
export const percent = (value) => typeof value === "number" ? `${short(value)} %` : UNKNOWN;

/** @param {Figure} value */
export function bytes(value) {
  if (typeof value !== "number") return UNKNOWN;
  const unit = Math.min(5, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return `${short(value / 1024 ** unit)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][unit]}`;
}

/** @param {Figure} ms */
export function duration(ms) {
  if (typeof ms !== "number") return UNKNOWN;
  if (ms < 1000) return `${short(ms)} ms`;
  if (ms < 120e3) return `${short(ms / 1e3)} s`;
  if (ms < 7200e3) return `${Math.round(ms / 60e3)} min`;
  return ms < 172800e3 ? `${Math.round(ms / 3600e3)} h` : `${Math.round(ms / 86400e3)} days`;
}

/** @param {number} ms */
export const ago = (ms) => `${duration(1000 * Math.max(1, Math.floor(ms / 1000)))} ago`;

/** @param {Figure} ms Unix time. */
export function time(ms) {
  return typeof ms === "number" ? new Date(ms).toLocaleString("sv-SE") : UNKNOWN;
}

/** @param {number} number @param {string} noun */
export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

/** @param {string[]} names */
export function some(names) {
  const rest = names.length - 5;
  return names.slice(0, 5).join(", ") + (rest > 0 ? ` and ${rest} more` : "");
}

/** @template T @param {T[]} items @param {(item: T) => Figure} figureOf */
export const sum = (items, figureOf) => items.reduce((all, item) => all + (figureOf(item) ?? 0), 0);

/**
 * Null if any figure is unknown, so that a part is not taken for the whole.
 * @template T @param {T[]} items @param {(item: T) => Figure} figureOf
 */
export const totalOf = (items, figureOf) =>
  items.every((item) => typeof figureOf(item) === "number") ? sum(items, figureOf) : null;

/** @template T @param {T[]} items @param {(item: T) => string} keyOf */
export function groupBy(items, keyOf) {
  /** @type {Map<string, T[]>} */
  const groups = new Map();
  for (const item of items) {
    const group = groups.get(keyOf(item)) ?? [];
    group.push(item);
    groups.set(keyOf(item), group);
  }
  return groups;
}

/** A command for a POSIX shell, in which each word stays one argument. @param {string[]} words */
export function shell(words) {
  return words.map((word) =>
    /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`).join(" ");
}
