// The moment at which a run opens: where its story is decided, or its start. Pure.
// @ts-check
/** @import {Run} from "./types.js" */

const FAULTS = new Set(["crash", "pause", "partition"]);
/** @type {Record<string, number>} */
const MICROSECONDS_OF = {us: 1, ms: 1000, s: 1_000_000};

/**
 * When the first of these properties was lost: at the last event of its counter-example.
 * @param {Run} run @param {Run["properties"]} properties @returns {number | undefined}
 */
function firstViolation(run, properties) {
  const times = properties.flatMap(({verdict, events = []}) =>
    verdict === "violated" && events.length > 0
      ? [Math.max(...events.map((id) => run.events[id - 1]?.time ?? 0))] : []);
  return times.length > 0 ? Math.min(...times) : undefined;
}

/** @param {Run} run @param {string} text of an intervention @returns {number | undefined} */
function timeOfChange(run, text) {
  const at = / at ([\d.]+)(us|ms|s)\b/.exec(text);
  if (at) return Math.round(Number(at[1]) * MICROSECONDS_OF[at[2]]);
  const [, id] = text.split(" ");
  return run.messages.find((message) => message.id === id)?.sent;
}

/**
 * When the first requested split has taken effect: the time at which the last replica of the parent
 * first shows the new shard, or the time of the request if no replica does.
 * @param {Run} run @returns {number | undefined}
 */
function timeOfSplit(run) {
  const request = run.events.find((event) => event.kind === "input" && event.topic === "split");
  if (!request) return undefined;
  const shardsIn = (/** @type {Run["events"][number]} */ event) =>
    Object.keys(event.state).filter((key) => key.startsWith("shard "));
  const before = run.events.slice(0, request.id);
  const known = new Set(before.flatMap(shardsIn));
  const waiting = new Set(before.filter((it) => shardsIn(it).length > 0).map((it) => it.process));
  let {time} = request;
  for (const event of run.events.slice(request.id)) {
    if (shardsIn(event).some((key) => !known.has(key)) && waiting.delete(event.process)) {
      time = event.time;
    }
  }
  return time;
}

/**
 * The first of these that there is: a violation that the scenario does not have, the reader's last
 * change, a violation, the first fault, a shard split.
 * @param {Run} run @returns {number}
 */
export function openingOf(run) {
  const acted = run.interventions.filter((it) => it.acted);
  const own = acted.findLast((it) => it.by !== "scenario");
  const faults = [...acted.map((it) => timeOfChange(run, it.text)),
    run.events.find((event) => FAULTS.has(event.kind) && event.time > run.events[0].time)?.time];
  const first = Math.min(...faults.map((time) => time || Infinity));
  return firstViolation(run, run.properties.filter((it) => it.expected !== "violated")) ??
    (own && timeOfChange(run, own.text)) ?? firstViolation(run, run.properties) ??
    (first < Infinity ? first : timeOfSplit(run) ?? 0);
}
