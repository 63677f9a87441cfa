// The cells of a log as elements: at the head of a line, and in the picture where a log is cut.
// @ts-check
/** @import {Cell, Log} from "./types.js" */
import {el, svg} from "./dom.js";
import {cellsOf, cellText} from "./logs.js";

const HEAD_CELLS_MAX = 24;
const CELLS_AT_A_GLANCE = 4;  // of a longer log the beginning may be hidden: its end is numbered
const CELL_LETTERS = 4;

/** @param {Cell} cell @returns {Element} */
function headCell(cell) {
  return el("span", {class: `cell cell-${cell.kind}`, title: cellText(cell), role: "img",
    "aria-label": cellText(cell)}, el("i", {}, cell.term), el("b", {}, cell.value));
}

/**
 * The log of a process, and behind it what its last change threw away.
 * @param {{log: Log | null, lost: Cell[]}} state @returns {Element[]}
 */
export function logLine({log, lost}) {
  if (!log) return [];
  const cells = cellsOf(log).slice(-HEAD_CELLS_MAX);
  const before = (cells[0]?.index ?? log.first) - 1;
  return [el("div", {class: "log"},
    before > 0 && el("span", {class: "dim", title: `entries up to ${before}`}, `…${before}`),
    before === 0 && cells.length + lost.length === 0 && el("span", {class: "dim"}, "empty log"),
    cells.map(headCell),
    cells.length > CELLS_AT_A_GLANCE &&
      el("span", {class: "dim", title: "the number of the last entry"}, `${before + cells.length}`),
    lost.slice(0, HEAD_CELLS_MAX).map(headCell))];
}

/**
 * @param {{cells: Cell[], x: number, y: number, cellWidth: number, height: number}} strip
 * @returns {Element}
 */
export function logStrip({cells, x, y, cellWidth, height}) {
  return svg("g", {}, cells.map((cell, place) => {
    const left = x + place * cellWidth;
    const width = cellWidth - 3;
    const middle = {x: left + width / 2, "text-anchor": "middle"};
    const letters = [...cell.value];
    const value = letters.length > CELL_LETTERS
      ? letters.slice(0, CELL_LETTERS - 1).join("") + "…" : cell.value;
    return svg("g", {class: `dg-cell dg-cell-${cell.kind}`},
      svg("rect", {x: left, y, width, height, rx: 3}),
      cell.kind === "cut" && svg("path", {d: `M${left} ${y + height}l${width} ${-height}`}),
      svg("text", {...middle, class: "dg-cell-term", y: y + height * 0.37}, cell.term),
      svg("text", {...middle, y: y + height * 0.87}, value));
  }));
}
