// The first page: health, problems, totals and charts.
// @ts-check
import {eventTable} from "./activity.js";
import {session} from "./api.js";
import {chart} from "./charts.js";
import {card, commandLine, h, note, show, stack, table} from "./dom.js";
import {bytes, count, duration, groupBy, plural, sum} from "./format.js";
import {health} from "./health.js";
import {zoneOf} from "./nodes.js";
import {data, history, members} from "./state.js";

const ZONES_MAX = 10;

/** @param {string} label @param {string} value @param {string} href */
function stat(label, value, href) {
  return h("a", {class: "card stat", href}, h("span", {class: "muted"}, label), h("b", {}, value));
}

/** @param {{reachable: boolean}[]} nodes */
const upOf = (nodes) => `${nodes.filter((node) => node.reachable).length} of ${nodes.length}`;

function totals() {
  const nodes = members();
  const keyspaces = data.directory?.keyspaces;
  return h("div", {class: "grid small"},
    stat("Nodes up", data.status ? upOf(nodes) : "–", "#nodes"),
    stat("Keyspaces", count(keyspaces?.length), "#keyspaces"),
    stat("Shards", count(keyspaces && sum(keyspaces, (keyspace) => keyspace.shards)), "#shards"),
    stat("Replicas being copied", count(data.placement?.copying), "#shards"),
    stat("Least free disk", bytes(nodes.flatMap((node) => node.disk_free_bytes ?? [])
      .sort((a, b) => a - b)[0]), "#nodes"));
}

function charts() {
  const here = session?.node;
  return h("div", {class: "grid"},
    data.placement ? chart("Operations per second", history.throughput, ["reads", "writes"],
      count) :
      chart(`Operations per second on ${here}`, history.local, ["reads", "writes"], count),
    chart(`Command latency on ${here}`, history.latency, ["median", "p99"], duration),
    chart("Disk used by all nodes", history.disk, ["used"], bytes));
}

function zones() {
  // Zones with an unreachable node come first, so that the limit does not hide them.
  const all = Array.from(groupBy(members().sort((a, b) => +a.reachable - +b.reachable), zoneOf));
  return card("Zones", table(["Zone", "Nodes up", "Replicas", "Leaders", "Operations/s"],
    all.slice(0, ZONES_MAX).map(([zone, nodes]) => [zone, upOf(nodes),
      ...[sum(nodes, (n) => n.copies), sum(nodes, (n) => n.leads),
        sum(nodes, (n) => (n.reads ?? 0) + (n.writes ?? 0))]
        .map((figure) => count(data.placement && figure))])),
    all.length > ZONES_MAX &&
      h("a", {href: "#nodes"}, plural(all.length - ZONES_MAX, "more zone")));
}

/** @returns {import("./state.js").Page} */
export function overviewPage() {
  const root = stack();
  function update() {
    const {tone, sentence, problems} = health();
    const {status} = data;
    show(root,
      h("section", {class: `card banner ${tone}`}, h("h1", {id: "health"}, sentence),
        status && note(`Leader of the meta shard: ${status.leader ?? "none"} · Engine: ` +
          `${status.engine} · Cluster version: ${status.cluster_version}`)),
      problems.length > 0 && card(tone === "ok" ? "Advice" : "Problems", problems.map((problem) =>
        h("div", {class: `problem ${problem.tone}`},
          h("p", {}, h("b", {}, problem.text), " ", problem.advice),
            commandLine(problem.command)))),
      totals(), charts(),
      h("div", {class: "grid"}, zones(), card("Recent events", eventTable(4))));
  }
  return {root, update, sources: ["events"]};
}
