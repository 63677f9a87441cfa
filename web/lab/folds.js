// Stretches of a run in which nothing happens but routine: heartbeats, their answers, timers that
// change nothing. The picture folds each into one row that says what it holds. Pure.
//
// Nothing is folded that a reader may ask about: a step that says or changes something, a message
// that leads to one, what an intervention or a counter-example names.
// @ts-check
/** @import {Run, RunEvent, RunMessage} from "./types.js" */
import {lowerBound, proofsOf} from "./run.js";
import {touchedMessages} from "./words.js";

/**
 * @typedef {object} Fold
 * @property {number} from no event that is drawn lies between these two times
 * @property {number} to
 * @property {RunMessage[]} messages
 * @property {RunEvent[]} events
 */

const PLAIN_STEPS = new Set(["receive", "timer", "durable"]);
// Less than this takes no more room than its fold.
const FOLD_MESSAGES_MIN = 2;
const FOLD_EVENTS_MIN = 4;

/** The times at which the story goes on, rising. @param {Run} run @returns {number[]} */
function storyTimes(run) {
  const touched = touchedMessages(run.interventions);
  const proofs = proofsOf(run);
  // One that sends is judged by its messages.
  /** @type {(event: RunEvent) => boolean} */
  const isPlain = ({kind, sent}) => PLAIN_STEPS.has(kind) || (kind === "input" && sent.length > 0);
  const times = new Set([0, run.endTime]);
  for (const event of run.events) {
    const changes = Object.keys(event.state).length > 0 || event.log !== undefined;
    if (changes || !isPlain(event) || proofs.has(event.id)) times.add(event.time);
  }
  for (const message of run.messages) {
    if (message.routine && !touched.has(message.id)) continue;
    times.add(message.sent).add(Math.min(message.ends, run.endTime));
  }
  return [...times].sort((a, b) => a - b);
}

/** @param {Run} run @returns {Fold[]} in order of time */
export function foldsOf(run) {
  const times = storyTimes(run);
  /** @type {Fold[]} */
  const gaps = times.slice(1).map((to, i) => ({from: times[i], to, messages: [], events: []}));
  /** @type {(time: number) => Fold | undefined} */
  const gapAround = (time) => {
    const next = lowerBound(times, time);
    return times[next] === time ? undefined : gaps[next - 1];
  };
  // A message that is under way while the story goes on is drawn, and so are its ends.
  for (const message of run.messages) {
    const first = gapAround(message.sent);
    const isCutShort = message.ends >= run.endTime && first === gaps.at(-1);
    const last = isCutShort ? first : gapAround(message.ends);
    if (first && first === last) {
      first.messages.push(message);
      continue;
    }
    if (first) first.to = Math.min(first.to, message.sent);
    if (last) last.from = Math.max(last.from, message.ends);
  }
  const folded = new Set(gaps.flatMap((gap) => gap.messages.map((message) => message.id)));
  for (const event of run.events) {
    const own = event.message === undefined ? event.sent : [event.message, ...event.sent];
    if (own.every((id) => folded.has(id))) gapAround(event.time)?.events.push(event);
  }
  return gaps.filter((gap) => gap.from < gap.to &&
    (gap.messages.length >= FOLD_MESSAGES_MIN || gap.events.length >= FOLD_EVENTS_MIN));
}

/**
 * The run as it is drawn: without what these folds hold. Its events no longer stand at the places
 * that their ids say.
 * @template {Run} R
 * @param {R} run @param {Fold[]} folds @returns {R & {moments: number[]}}
 */
export function withoutFolded(run, folds) {
  /** @type {Set<RunEvent | RunMessage>} */
  const folded = new Set(folds.flatMap((fold) => [...fold.events, ...fold.messages]));
  const events = run.events.filter((event) => !folded.has(event));
  return {...run, events, messages: run.messages.filter((message) => !folded.has(message)),
    moments: [...new Set([...events.map((event) => event.time), run.endTime])]};
}

/** @param {Fold} fold @returns {string} */
export function foldText({messages, events}) {
  if (messages.length < FOLD_MESSAGES_MIN) return `${events.length} idle steps`;
  const lost = messages.filter((message) => message.fate === "lost").length;
  // "heartbeat" stands before its "heartbeat_ack", "ping" before "pong".
  const [kind, answer] = [...new Set(messages.map((message) => message.kind))].sort();
  return `${messages.length} ${kind}s${answer ? " and answers" : ""}` +
    (lost > 0 ? `, ${lost} lost` : "");
}
