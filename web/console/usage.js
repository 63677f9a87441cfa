// What each keyspace's clients are doing now.
// @ts-check
import {badge, link, note, table} from "./dom.js";
import {findingsOfKeyspace} from "./findings.js";
import {bytes, count, duration, percent, rate, some} from "./format.js";
import {data, keyspaces, keyspaceTitle, sizeOf} from "./state.js";

/** @typedef {import("./state.js").Rates} Rates */

/** The server's name for the sum of the keyspaces that it does not list. */
export const OTHER_KEYSPACES = "(other)";

/** Null without reads. @param {Rates} rates */
export const hitPercent = ({hits, misses}) =>
  hits + misses > 0 ? 100 * hits / (hits + misses) : null;

/** @param {string} name */
export const keyspaceLink = (name) =>
  name === OTHER_KEYSPACES ? name : link("keyspaces", name, keyspaceTitle(name));

/** @param {string[]} nodes */
export const missingNote = (nodes) => nodes.length > 0 &&
  note(`The figures of ${some(nodes)} are missing, because there was no answer.`);

/** @param {import("./state.js").Keyspace} keyspace */
export function kindOf({api, partition, replication = "consensus", mode}) {
  if (partition === "whole") return "unsharded";
  return api ?? [replication, mode].filter(Boolean).join(", ");
}

/** @type {[string, (rates: Rates) => string][]} */
const COLUMNS = [
  ["Commands/s", ({commands}) => rate(commands)],
  ["Errors/s", ({errors}) => rate(errors)],
  ["Throttled/s", ({throttled}) => rate(throttled)],
  ["Hit rate", (rates) => percent(hitPercent(rates))],
  ["p99", ({commands, p99_ms}) => duration(commands > 0 ? p99_ms : null)],
  ["CPU", ({cpu_percent}) => percent(cpu_percent)],
  ["Traffic/s", ({received_bytes, sent_bytes}) => bytes(received_bytes + sent_bytes)],
  ["Connections", ({connections}) => count(connections)]];

/** @param {string[]} names @param {string} whenEmpty */
export function usageTable(names, whenEmpty) {
  const known = new Map(keyspaces().map((keyspace) => [keyspace.name, keyspace]));
  const usage = new Map(data.usage?.keyspaces.map((rates) => [rates.name, rates]));
  return table(["Keyspace", "Database", "Kind", "Size", ...COLUMNS.map(([title]) => title), ""],
    names.map((name) => {
      const [keyspace, rates] = [known.get(name), usage.get(name)];
      const finding = keyspace && findingsOfKeyspace(keyspace)[0];
      return [keyspaceLink(name), keyspace?.database, keyspace && kindOf(keyspace),
        bytes(sizeOf(keyspace)),
        ...COLUMNS.map(([, textOf]) => rates ? textOf(rates) : "–"),
        finding ? badge(finding.kind.replaceAll("_", " "), finding.severity) :
          keyspace?.move?.target && badge(`converting to ${keyspace.move.target}`, "moving")];
    }), whenEmpty);
}
