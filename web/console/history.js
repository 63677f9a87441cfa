// The charts of the history that the nodes keep.
// @ts-check
import {drawChart, timeAt} from "./charts.js";
import {h, note, row, show, spread, stack} from "./dom.js";
import {bytes, count, duration, percent, rate, sum, time} from "./format.js";
import {absence, data, keyspaceTitle} from "./state.js";
import {hitPercent, missingNote, OTHER_KEYSPACES} from "./usage.js";

/** @typedef {import("./charts.js").Chart} Chart */
/** @typedef {import("./state.js").Sample} Sample */

const MINUTE = 60_000;
/** @type {{source: import("./state.js").Span, label: string, length: number, tick: number}[]} */
const SPANS = [
  {source: "10m", label: "10 minutes", length: 10 * MINUTE, tick: 2 * MINUTE},
  {source: "1h", label: "1 hour", length: 60 * MINUTE, tick: 10 * MINUTE},
  {source: "24h", label: "24 hours", length: 24 * 60 * MINUTE, tick: 4 * 60 * MINUTE}];
// With the sum of the others, this is the number of colours.
const CHARTED_KEYSPACES = 5;

/** @param {Sample} sample */
const commandsOf = (sample) => new Map(Object.entries(sample.keyspaces));

/** @param {Sample[]} samples @returns {Chart["series"]} */
function busiestKeyspaces(samples) {
  const commands = samples.map(commandsOf);
  const names = new Set(commands.flatMap((each) => Array.from(each.keys())));
  const charted = Array.from(names).filter((name) => name !== OTHER_KEYSPACES)
    .map((name) => ({name, total: sum(commands, (each) => each.get(name))}))
    .sort((a, b) => b.total - a.total).slice(0, CHARTED_KEYSPACES).map(({name}) => name).sort();
  /** @type {Chart["series"]} */
  const series = charted.map((name) =>
    [keyspaceTitle(name), commands.map((each) => each.get(name) ?? 0)]);
  if (names.size > charted.length) {
    series.push([OTHER_KEYSPACES, commands.map((each) =>
      sum(Array.from(each), ([name, value]) => charted.includes(name) ? 0 : value))]);
  }
  return series;
}

/** @param {Sample[]} samples @returns {Chart[]} */
export function clusterCharts(samples) {
  /** @param {Exclude<keyof Sample, "keyspaces">} field */
  const of = (field) => samples.map((sample) => sample[field]);
  /** @param {"p50_ms" | "p99_ms"} field */
  const latency = (field) => samples.map((sample) => sample.commands > 0 ? sample[field] : null);
  return [
    {title: "Commands per second", format: rate, series: [["all", of("commands")]]},
    {title: "Commands per second by keyspace", format: rate, series: busiestKeyspaces(samples)},
    {title: "Latency on the slowest node", format: duration,
      series: [["median", latency("p50_ms")], ["p99", latency("p99_ms")]]},
    {title: "Errors per second", format: rate, series: [["errors", of("errors")]]},
    {title: "Connections", format: count, top: 4, series: [["open", of("connections")]]},
    {title: "Hit rate", format: percent, top: 100, series: [["hits", samples.map(hitPercent)]]},
    {title: "Evictions per second", format: rate, series: [["keys", of("evictions")]]},
    {title: "Traffic per second", format: bytes, top: 1024,
      series: [["received", of("received_bytes")], ["sent", of("sent_bytes")]]},
    {title: "Disk used by all nodes", format: bytes, top: 1024,
      series: [["used", of("disk_bytes")]]}];
}

/** @param {Sample[]} samples @param {string} name @returns {Chart} */
export function keyspaceChart(samples, name) {
  // A sample names only the busiest keyspaces, so an absent keyspace may be among the others.
  const values = samples.map(commandsOf)
    .map((each) => each.get(name) ?? (each.has(OTHER_KEYSPACES) ? null : 0));
  return {title: "Commands per second", format: rate, series: [[keyspaceTitle(name), values]]};
}

/** Leaves out the newest sample until every node has added its part. @param {Sample[]} samples */
function settled(samples) {
  const [before, last] = samples.slice(-2);
  return last && last.nodes < before.nodes ? samples.slice(0, -1) : samples;
}

/**
 * Charts with a choice of the time span. The span is part of the address, so a reload keeps it.
 * @param {string} address Of the page, without the span.
 * @param {string} chosen
 * @param {(samples: Sample[]) => Chart[]} chartsOf
 */
export function historySection(address, chosen, chartsOf) {
  const {source, length, tick} = SPANS.find((span) => span.source === chosen) ?? SPANS[0];
  const root = stack();
  /** @type {import("./charts.js").Timeline | undefined} */
  let timeline;
  /** @type {number | undefined} */
  let pointedAt;
  function update() {
    const history = data[source];
    const samples = settled(history?.samples ?? []);
    const times = samples.map((sample) => sample.at_ms);
    const [end, step] = [times.at(-1) ?? 0, history?.step_ms ?? 0];
    const index = times.findIndex((at) => Math.abs(at - (pointedAt ?? NaN)) <= step / 2);
    const drawn = timeline =
      {times, step, start: end - length, end, tick, marked: index < 0 ? undefined : index};
    show(root,
      spread(row(h("h2", {}, "History"),
        samples.length > 0 && note(`Values at ${time(times[index] ?? end)}`)),
      h("div", {class: "row spans"}, SPANS.map((span) => h("a",
        {href: `#${address}/${span.source}`, "aria-current": span.source === source},
        span.label)))),
      samples.length === 0 ? note(history ? "There are no samples yet." : absence(source)) :
        h("div", {class: "grid charts"}, chartsOf(samples).map((each) => drawChart(each, drawn))),
      missingNote(history?.missing_nodes ?? []));
  }
  /** @param {PointerEvent} event */
  function point({type, target, clientX}) {
    const chart = type === "pointermove" && target instanceof Element && target.closest(".chart");
    const before = pointedAt;
    pointedAt = chart && timeline ? timeAt(chart, clientX, timeline) : undefined;
    if (pointedAt !== before) update();
  }
  root.addEventListener("pointermove", point);
  root.addEventListener("pointerleave", point);
  return {root, update, source};
}
