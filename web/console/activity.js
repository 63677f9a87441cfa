// Slow commands and the event timeline.
// @ts-check
import {session} from "./api.js";
import {badge, card, h, note, show, stack, table} from "./dom.js";
import {count, duration, plural, some, time} from "./format.js";
import {absence, data} from "./state.js";
import {keyspaceLink, missingNote} from "./usage.js";

const GROUPS_MAX = 100;

/** @param {number} limit */
export function eventTable(limit) {
  if (!data.events) return note(absence("events"));
  return table(["Time", "Subject", "Event"], data.events.events.slice(0, limit).map((event) =>
    [time(event.time_ms), badge(event.kind, event.warning ? "warning" : ""), event.text]));
}

function slowCommands() {
  if (!data.slow) return [note(absence("slow"))];
  const {commands, missing_nodes} = data.slow;
  return [
    table(["Command", "Keyspace", "Count", "Total", "Mean", "Slowest", "Latest", "Nodes"],
      commands.slice(0, GROUPS_MAX).map((group) => [
        h("code", {}, group.command.toUpperCase().replace("|", " ")),
        keyspaceLink(group.keyspace), count(group.count), duration(group.total_ms),
        duration(group.total_ms / group.count), duration(group.max_ms), time(group.last_at_ms),
        some(group.nodes)]), "No command has exceeded slowlog-log-slower-than."),
    commands.length > GROUPS_MAX &&
      note(`Not shown: ${plural(commands.length - GROUPS_MAX, "group")} with less total time.`),
    missingNote(missing_nodes)];
}

/** @returns {import("./state.js").Page} */
export function activityPage() {
  const root = stack();
  const update = () => show(root, h("h1", {}, "Activity"),
    card("Slow commands of all nodes", slowCommands()),
    card(`Events that ${session?.node} has seen since it started`, eventTable(Infinity)));
  return {root, update, sources: ["slow", "events"]};
}
