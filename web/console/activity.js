// Backups, slow commands and the event timeline.
// @ts-check
import {backUp, backupCommand} from "./actions.js";
import {messageOf, redis, session} from "./api.js";
import {
  badge, button, card, commandLine, failure, h, note, row, show, spread, stack, table,
} from "./dom.js";
import {bytes, duration, plural, time} from "./format.js";
import {listOf, textOf} from "./resp.js";
import {absence, data} from "./state.js";

const POINTS_MAX = 200;

/** @param {number} limit */
export function eventTable(limit) {
  if (!data.events) return note(absence("events"));
  return table(["Time", "Subject", "Event"], data.events.events.slice(0, limit).map((event) =>
    [time(event.time_ms), badge(event.kind, event.warning ? "warning" : ""), event.text]));
}

/** @returns {import("./state.js").Page} */
export function activityPage() {
  const slow = stack(note("Loading…"));
  const events = stack();
  async function loadSlowCommands() {
    try {
      const [reply] = await redis("0", ["SLOWLOG", "GET", "25"]);
      show(slow, table(["Time", "Duration", "Command", "Client"], listOf(reply).map(listOf)
        .map(([, seconds, microseconds, words, client]) => [time(Number(seconds) * 1000),
          duration(Number(microseconds) / 1000), h("code", {}, textOf(words).slice(0, 300)),
          textOf(client)]), "No command has exceeded slowlog-log-slower-than."));
    } catch (error) {
      show(slow, failure(messageOf(error)));
    }
  }
  void loadSlowCommands();
  const root = stack(h("h1", {}, "Activity"),
    card(spread(h("h2", {}, `Slow commands on ${session?.node}`),
      button("Refresh", loadSlowCommands)),
      slow),
    card(`Events that ${session?.node} has seen since it started`, events));
  return {root, update: () => show(events, eventTable(Infinity)), sources: ["events"]};
}

/** @param {NonNullable<import("./state.js").Data["backups"]>} backups */
function backupCards({directory, state, started_ms, output, points, list_error}) {
  if (directory === null) {
    return [card("This node has no backup directory",
      note("Start it with --backup-dir to create and list backups here. Or run this command on " +
        "any machine:"), commandLine(backupCommand(false)))];
  }
  const tone = state === "running" ? "moving" : state === "done" ? "ok" : "critical";
  const older = (points?.length ?? 0) - POINTS_MAX;
  return [
    state !== "idle" && card(
      row(h("h2", {}, "Latest backup"), badge(state ?? "", tone),
        note(`started ${time(started_ms)}`)),
      state === "running" && h("progress", {"aria-label": "The backup is running"}),
      h("pre", {id: "backup-output"}, output)),
    card(`Restore points in ${directory} on ${session?.node}`,
      table(["Point", "Time", "Kind", "Size", "Problem"],
        (points ?? []).toReversed().slice(0, POINTS_MAX).map((point) => [
          point.point, time(point.time_ms),
          point.stands_on ? `incremental, after ${point.stands_on}` : point.time_ms ? "full" : "",
          bytes(point.bytes), point.trouble]),
        points ? "There is no completed backup." : list_error ?? "Loading…"),
      older > 0 && note(`"ostraka backup list" shows ${plural(older, "older restore point")}.`)),
  ];
}

/** @returns {import("./state.js").Page} */
export function backupsPage() {
  const root = stack();
  const update = () => show(root,
    spread(h("h1", {}, "Backups"), !!data.backups?.directory &&
      button("Back up", backUp, {class: "primary", disabled: data.backups.state === "running"})),
    data.backups ? backupCards(data.backups) : note(absence("backups")));
  return {root, update, sources: ["backups", "flags"]};
}
