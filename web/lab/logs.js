// Replicated logs as cells: which entries are committed, and which a step has thrown away. Pure.
// @ts-check
/** @import {Cell, Log, Run} from "./types.js" */

/** @param {any} value @returns {value is Log} */
export function isLog(value) {
  return [value?.first, value?.durable, value?.committed].every(Number.isInteger) &&
    Array.isArray(value.cells) && value.cells.every((/** @type {unknown} */ cell) =>
    Array.isArray(cell) && cell.length === 2 && cell.every((it) => typeof it === "string"));
}

/** @param {Log} log @returns {Cell[]} */
export function cellsOf(log) {
  return log.cells.map(([term, value], place) => {
    const index = log.first + place;
    const kind = term === "" ? "gap" : index <= log.committed ? "committed"
      : index <= log.durable ? "stored" : "pending";
    return {index, term, value, kind};
  });
}

/**
 * The log before a step, with what the step cut off or wrote over marked. An entry that comes again
 * under a higher ballot is not lost; nor is one that a snapshot stands for.
 * @param {Log} before @param {Log} after @returns {Cell[]}
 */
function cellsWithCut(before, after) {
  return cellsOf(before).map((cell) => {
    const now = after.cells[cell.index - after.first];
    const isLost = cell.index >= (after.cut_from ?? Infinity) ||
      (now !== undefined && now[0] !== "" && now[1] !== cell.value);
    return isLost && cell.kind !== "gap" ? {...cell, kind: "cut"} : cell;
  });
}

/**
 * For each event that throws entries away, by its id: the log as it was, with those marked.
 * @param {Pick<Run, "events">} run @returns {Map<number, Cell[]>}
 */
export function logCutsOf(run) {
  /** @type {Map<string | undefined, Log>} */
  const latest = new Map();
  /** @type {Map<number, Cell[]>} */
  const cuts = new Map();
  for (const {id, process, log} of run.events) {
    if (!log) continue;
    const before = latest.get(process);
    const cells = before ? cellsWithCut(before, log) : [];
    if (cells.some((cell) => cell.kind === "cut")) cuts.set(id, cells);
    latest.set(process, log);
  }
  return cuts;
}

/**
 * What is shown as cut beside a log after a step: it stays until other entries come.
 * @param {{log: Log | null, lost: Cell[]}} state before the step
 * @param {Log} log after it
 * @param {Cell[] | undefined} cut of logCutsOf
 * @returns {Cell[]}
 */
export function lostAfter(state, log, cut) {
  if (cut) return cut.filter((cell) => cell.kind === "cut");
  return JSON.stringify(state.log?.cells) === JSON.stringify(log.cells) ? state.lost : [];
}

/** @param {Cell} cell @returns {string} */
export function cellText(cell) {
  if (cell.kind === "gap") return `entry ${cell.index} is missing`;
  const kinds = {committed: "committed", stored: "on disk, not known to be committed",
    pending: "not known to be on disk", cut: "truncated"};
  return `entry ${cell.index} of term ${cell.term}${cell.value ? ", " + cell.value : ""}: ` +
    kinds[cell.kind];
}
