// The backup schedule, the running backup and the restore points.
// @ts-check
import {actionButton, actionsNote, backUp, backupCommand} from "./actions.js";
import {session} from "./api.js";
import {badge, card, commandLine, facts, h, note, row, show, spread, stack, table} from "./dom.js";
import {findingsCard, findingsOfKind} from "./findings.js";
import {ago, bytes, duration, plural, time} from "./format.js";
import {mayRun} from "./permissions.js";
import {absence, data} from "./state.js";

const POINTS_MAX = 200;

/** @param {number | undefined} interval */
function scheduleCard(interval) {
  const last = data.status?.last_backup?.time_ms;
  const isFailing = findingsOfKind("backups_failing").length > 0;
  return card(row(h("h2", {}, "Schedule"), isFailing && badge("failing", "warning")), facts([
    ["Interval", interval ? `every ${duration(interval)}` :
      "None. Start the nodes with --backup-dir and --backup-every to schedule backups."],
    ["Last complete backup", data.status && (last === undefined ? "never" :
      `${time(last)}, ${ago(Date.now() - last)}`)]]));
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
      row(h("h2", {}, "Latest manual backup"), badge(state ?? "", tone),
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
  let isPermitted = false;
  function update() {
    const {backups} = data;
    show(root,
      spread(h("h1", {}, "Backups"), !!backups?.directory && isPermitted && actionButton("Back up",
        backUp, backups.state === "running" ? "A backup is running." : "", {class: "primary"})),
      !!backups?.directory && actionsNote(),
      findingsCard(findingsOfKind("backups_failing", "restore_unfinished")),
      backups ? [scheduleCard(backups.every_ms), ...backupCards(backups)] :
        note(absence("backups")));
  }
  void mayRun("0", [["OSTRAKA.BACKUP", "STATUS"]]).then(([answer]) => {
    isPermitted = answer;
    update();
  });
  return {root, update, sources: ["backups", "flags"]};
}
