// A line chart of recent samples.
// @ts-check
import {badge, card, h, row, svg} from "./dom.js";
import {duration} from "./format.js";

const [WIDTH, HEIGHT, LEFT, TOP, BOTTOM] = [380, 140, 56, 8, 120];
// A longer pause between samples, as while the tab was hidden, interrupts the line.
const GAP_MS = 30_000;

/** The next round number at or above `value`. @param {number} value */
function ceiling(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 4, 6, 8].find((step) => step * power >= value) ?? 10) * power;
}

/**
 * @param {string} title
 * @param {import("./state.js").Sample[]} samples
 * @param {string[]} names Of the series.
 * @param {(value: number | null | undefined) => string} format
 */
export function chart(title, samples, names, format) {
  const end = samples.at(-1)?.at ?? 0;
  const span = Math.max(1, Math.ceil((end - (samples[0]?.at ?? 0)) / 30_000)) * 30_000;
  const top = ceiling(Math.max(2, ...samples.flatMap(({values}) => values.map((v) => v ?? 0))));
  /** @param {number} value */
  const y = (value) => (BOTTOM - (BOTTOM - TOP) * value / top).toFixed(1);
  const lines = names.map((_, series) => svg("path", {
    class: `series${series}`,
    d: samples.map(({at, values}, i) => {
      const value = values[series];
      if (value === null) return "";
      const x = WIDTH - 2 - (WIDTH - 2 - LEFT) * (end - at) / span;
      const point = `${x.toFixed(1)} ${y(value)}`;
      const joins = i > 0 && samples[i - 1].values[series] !== null &&
        at - samples[i - 1].at < GAP_MS;
      return joins ? `L${point}` : `M${point}h0`;
    }).join(""),
  }));
  const isCurrent = Date.now() - end < GAP_MS;
  return card(title,
    row(names.map((name, series) => h("span", {class: `series${series}`},
      badge(`${name} ${format(isCurrent ? samples.at(-1)?.values[series] : null)}`)))),
    svg("svg", {class: "chart", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img",
      "aria-label": title},
      [0, top / 2, top].flatMap((value) => [
        svg("line", {x1: LEFT, x2: WIDTH, y1: y(value), y2: y(value)}),
        svg("text", {x: LEFT - 6, y: y(value), dy: 3, "text-anchor": "end"}, format(value))]),
      svg("text", {x: LEFT, y: HEIGHT - 4}, `−${duration(span)}`),
      svg("text", {x: WIDTH, y: HEIGHT - 4, "text-anchor": "end"}, isCurrent ? "now" :
        "last sample"),
      lines));
}
