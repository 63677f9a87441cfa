// Draws a line chart over time.
// @ts-check
import {badge, card, h, row, svg} from "./dom.js";
import {bytes} from "./format.js";

/**
 * @typedef {object} Chart
 * @property {string} title
 * @property {[string, (number | null)[]][]} series A name, and a value for each time.
 * @property {(value: number | null | undefined) => string} format
 * @property {number} [top] The least upper end of the value axis.
 *
 * @typedef {object} Timeline
 * @property {number[]} times Of the samples.
 * @property {number} step Samples that are further apart are not joined.
 * @property {number} start
 * @property {number} end
 * @property {number} tick The time between labels.
 * @property {number} [marked] The index of the sample whose values the legend shows.
 */

const [WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM] = [380, 130, 56, 366, 8, 110];
const INTERVALS_MAX = 4;

/**
 * Round values from 0 to at least `top`: multiples of 1, 2 or 5, or of a power of two for bytes.
 * @param {number} top @param {boolean} isBinary
 */
function valueTicks(top, isBinary) {
  const least = top / INTERVALS_MAX;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = isBinary ? 2 ** Math.ceil(Math.log2(least)) :
    power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
  return Array.from({length: Math.ceil(top / step) + 1}, (_, i) => i * step);
}

/** Round times of the local day. @param {Timeline} timeline */
function timeTicks({start, end, tick}) {
  const offset = new Date(end).getTimezoneOffset() * 60_000;
  const first = Math.ceil((start - offset) / tick) * tick + offset;
  return Array.from({length: Math.floor((end - first) / tick) + 1}, (_, i) => first + i * tick);
}

/**
 * The time under the pointer.
 * @param {Element} chart @param {number} clientX
 * @param {Timeline} timeline
 */
export function timeAt(chart, clientX, {start, end}) {
  const {left, width} = chart.getBoundingClientRect();
  return start + (end - start) * ((clientX - left) * WIDTH / width - LEFT) / (RIGHT - LEFT);
}

/** @param {Chart} chart @param {Timeline} timeline */
export function drawChart({title, series, format, top = 1}, timeline) {
  const {times, step, start, end, marked} = timeline;
  const ticks = valueTicks(
    Math.max(top, ...series.flatMap(([, values]) => values.map((value) => value ?? 0))),
    format === bytes);
  /** @param {number} time */
  const x = (time) => (LEFT + (RIGHT - LEFT) * (time - start) / (end - start)).toFixed(1);
  /** @param {number} value */
  const y = (value) => (BOTTOM - (BOTTOM - TOP) * value / ticks[ticks.length - 1]).toFixed(1);
  /** @param {(number | null)[]} values */
  const path = (values) => values.map((value, i) => {
    if (value === null || times[i] < start) return "";
    const joins = times[i - 1] >= Math.max(start, times[i] - step) && values[i - 1] !== null;
    return `${joins ? "L" : "M"}${x(times[i])} ${y(value)}${joins ? "" : "h0"}`;
  }).join("");
  return card(title,
    row(series.map(([name, values], i) => h("span", {class: `series${i}`},
      badge(`${name}: ${format(values.at(marked ?? -1))}`)))),
    svg("svg", {class: "chart", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img",
      "aria-label": title},
    ticks.flatMap((value) => [svg("line", {x1: LEFT, x2: RIGHT, y1: y(value), y2: y(value)}),
      svg("text", {class: "value", x: LEFT - 6, y: y(value), dy: 3}, format(value))]),
    timeTicks(timeline).map((time) => svg("text", {class: "time", x: x(time), y: HEIGHT - 4},
      new Date(time).toTimeString().slice(0, 5))),
    series.map(([, values], i) => svg("path", {class: `series${i}`, d: path(values)})),
    marked !== undefined && svg("line",
      {class: "marker", x1: x(times[marked]), x2: x(times[marked]), y1: TOP, y2: BOTTOM})));
}
