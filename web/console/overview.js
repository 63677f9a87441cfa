// The first page: health, findings, totals and charts.
// @ts-check
import {eventTable} from "./activity.js";
import {card, h, note, show, stack, table} from "./dom.js";
import {findingsCard, verdict} from "./findings.js";
import {bytes, count, groupBy, plural, sum} from "./format.js";
import {clusterCharts, historySection} from "./history.js";
import {zoneOf} from "./nodes.js";
import {absence, data, keyspaces, members} from "./state.js";
import {missingNote, usageTable} from "./usage.js";

const ZONES_MAX = 10;
const KEYSPACES_MAX = 8;

/** @param {string} label @param {string} value @param {string} href */
function stat(label, value, href) {
  return h("a", {class: "card stat", href}, h("span", {class: "muted"}, label), h("b", {}, value));
}

/** @param {{reachable: boolean}[]} nodes */
const upOf = (nodes) => `${nodes.filter((node) => node.reachable).length} of ${nodes.length}`;

function totals() {
  const nodes = members();
  const all = data.directory && keyspaces();
  return h("div", {class: "grid small"},
    stat("Nodes up", data.status ? upOf(nodes) : "–", "#nodes"),
    stat("Keyspaces", count(all?.length), "#keyspaces"),
    // The meta shard belongs to no keyspace.
    stat("Shards", count(all && 1 + sum(all, (keyspace) => keyspace.shards)), "#shards"),
    stat("Replicas being copied", count(data.placement?.copying), "#shards"),
    stat("Least free disk", bytes(nodes.flatMap((node) => node.disk_free_bytes ?? [])
      .sort((a, b) => a - b)[0]), "#nodes"));
}

function busiestKeyspaces() {
  const {usage} = data;
  const active = usage?.keyspaces.filter((each) => each.commands > 0 || each.connections > 0);
  return card("Busiest keyspaces now",
    usageTable(active?.slice(0, KEYSPACES_MAX).map(({name}) => name) ?? [],
      usage ? "No client is active." : absence("usage")),
    missingNote(usage?.missing_nodes ?? []));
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

/** @param {string} span @returns {import("./state.js").Page} */
export function overviewPage(span) {
  const [above, below] = [stack(), stack()];
  const history = historySection("overview", span, clusterCharts);
  function update() {
    const {tone, sentence} = verdict();
    const {status} = data;
    show(above,
      h("section", {class: `card banner ${tone}`}, h("h1", {id: "health"}, sentence),
        status && note(`Leader of the meta shard: ${status.leader ?? "none"} · Engine: ` +
          `${status.engine} · Cluster version: ${status.cluster_version}`)),
      findingsCard(data.health?.findings ?? []), totals());
    history.update();
    show(below, busiestKeyspaces(),
      h("div", {class: "grid"}, zones(), card("Recent events", eventTable(4))));
  }
  return {root: stack(above, history.root, below), update,
    sources: ["placement", "usage", "events", history.source]};
}
