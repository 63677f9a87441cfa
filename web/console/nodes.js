// The map of nodes by zone.
// @ts-check
import {badge, facts, filterBox, h, link, note, row, show, spread, stack} from "./dom.js";
import {findingsAbout, toneOf} from "./findings.js";
import {ago, bytes, count, duration, groupBy, plural} from "./format.js";
import {absence, data, members} from "./state.js";

/** @typedef {ReturnType<typeof members>[0]} ClusterNode */

/** @param {ClusterNode} node */
export const zoneOf = (node) => node.labels.zone ?? "(no zone)";
/** @param {ClusterNode} node */
const loadOf = (node) => (node.reads ?? 0) + (node.writes ?? 0);
/** @param {ClusterNode} node */
const labelsOf = (node) => Object.entries(node.labels).map((pair) => pair.join("="));

/** @param {ClusterNode} node */
export function nodeBadges(node) {
  const findings = findingsAbout(node.name);
  return [badge(node.reachable ? "up" : "unreachable", node.reachable ? "ok" : "critical"),
    node.name === data.status?.leader && badge("meta leader", "info"),
    node.draining && badge(node.copies === 0 ? "drained" : "draining", "moving"),
    node.reachable && findings.length > 0 &&
      badge(plural(findings.length, "finding"), toneOf(findings))];
}

/** @param {ClusterNode} node */
export function lastSeen({name, reachable}) {
  if (reachable) return "now";
  const silence = data.health?.nodes.find((node) => node.name === name)?.silent_ms;
  return silence ? ago(silence) : "unknown";
}

/** @param {ClusterNode} node @returns {[string, import("./dom.js").Child][]} */
export function nodeFacts(node) {
  return [
    ["Load", node.reachable && node.reads !== undefined &&
      `${count(loadOf(node))} ops/s, ${count(node.processor_percent)} % CPU`],
    ["Shards", link("shards", `node=${node.name}`, node.copies === undefined ? "show" :
      `${plural(node.copies, "replica")}, leads ${count(node.leads)}`)],
    ["Disk", node.reachable && `${bytes(node.disk_free_bytes)} free` +
      (node.disk_used_bytes === undefined ? "" : `, ${bytes(node.disk_used_bytes)} used`)],
    ["Memory", node.reachable && node.memory_bytes !== undefined && bytes(node.memory_bytes)],
    ["Redis", node.redis || node.redis_tls],
    ["HTTP", node.http],
    ["Release", node.reachable &&
      `${node.version}, up ${duration(1000 * (node.uptime_seconds ?? 0))}`],
    ["Labels", labelsOf(node).join(", ")]];
}

/** @param {ClusterNode} node @param {number} loadMax */
function nodeCard(node, loadMax) {
  const tone = node.reachable ? toneOf(findingsAbout(node.name)) : "critical";
  return h("section", {class: `card node ${tone}`, "data-node": node.name},
    row(h("h2", {}, link("nodes", node.name)), nodeBadges(node)),
    node.reachable &&
      h("meter", {value: loadOf(node), max: loadMax, title: "Load, relative to the busiest node"}),
    facts([["Last seen", !node.reachable && lastSeen(node)], ...nodeFacts(node)]));
}

/** @returns {import("./state.js").Page} */
export function nodesPage() {
  const filter = filterBox("Filter by name or label", update);
  const zones = stack();
  function update() {
    const all = members();
    const loadMax = Math.max(1, ...all.map(loadOf));
    const shown = all
      .filter((node) => [node.name, ...labelsOf(node)].some((text) => text.includes(filter.value)))
      .sort((a, b) => zoneOf(a).localeCompare(zoneOf(b)) || +a.reachable - +b.reachable);
    // Small zones stand side by side.
    const groups = Array.from(groupBy(shown, zoneOf));
    const layout = groups.every(([, nodes]) => nodes.length <= 2) ? "grid" : "stack";
    show(zones, shown.length === 0 && note(data.status ? "No node matches." : absence("status")),
      h("div", {class: layout}, groups.map(([zone, nodes]) => stack(
        row(h("h2", {}, zone), note(plural(nodes.length, "node"))),
        h("div", {class: "grid nodes"}, nodes.map((node) => nodeCard(node, loadMax)))))));
  }
  const root = stack(spread(h("h1", {}, "Nodes by zone"), filter), zones);
  return {root, update, sources: ["placement"]};
}
