// The list of keyspaces, and the page of one keyspace with its guarantees and limits.
// @ts-check
import {actionButton, actionsNote, createKeyspace} from "./actions.js";
import {
  badge, card, facts, filterBox, h, link, note, pager, row, show, spread, stack,
} from "./dom.js";
import {findingsCard, findingsOfKeyspace} from "./findings.js";
import {bytes, count, plural, rate} from "./format.js";
import {historySection, keyspaceChart} from "./history.js";
import {absence, data, isPrimary, keyspaces, keyspaceTitle, sizeOf} from "./state.js";
import {kindOf, missingNote, usageTable} from "./usage.js";

/** @typedef {import("./state.js").Keyspace} Keyspace */

const ROWS = 50;
/** @type {Record<string, string>} */
const META_SHARD_PROMISES = {
  write: "A write is acknowledged when a majority of the meta shard's voters has it on disk.",
  read: "A read returns the latest acknowledged write (linearizable)."};

/** @returns {import("./state.js").Page} */
export function keyspacesPage() {
  let first = 0;
  const filter = filterBox("Filter by name or kind", () => turnTo(0));
  const [create, content] = [row(), stack()];
  /** @param {number} index */
  function turnTo(index) {
    first = index;
    update();
  }
  function update() {
    show(create, actionButton("Create keyspace", createKeyspace,
      isPrimary() ? "" : "Create keyspaces on the primary cluster.", {class: "primary"}));
    if (!data.directory) return show(content, note(absence("directory")));
    const names = keyspaces().filter((keyspace) => [keyspaceTitle(keyspace.name), kindOf(keyspace)]
      .some((text) => text.includes(filter.value))).map(({name}) => name);
    if (first >= names.length) first = 0;
    show(content, actionsNote(), card(
      spread(h("h2", {}, "Usage now"), row(pager(first, ROWS, names.length, turnTo))),
      usageTable(names.slice(first, first + ROWS), "No keyspace matches."),
      missingNote(data.usage?.missing_nodes ?? [])));
  }
  const root = stack(spread(h("h1", {}, "Keyspaces"), row(filter, create)), content);
  return {root, update, sources: ["usage"]};
}

/** @param {Keyspace} keyspace */
function heading(keyspace) {
  const {name, database, replicas, shards, partition} = keyspace;
  return spread(
    row(h("h1", {}, keyspaceTitle(name)), badge(kindOf(keyspace), "info"),
      partition !== "whole" && [badge(plural(replicas ?? 0, "replica")), badge(partition)]),
    row(shards > 0 && link("shards", `keyspace=${name}`, plural(shards, "shard")),
      partition === "whole" && link("shards", "meta shard"),
      link("keys", String(database), "Browse keys")));
}

/** @param {Keyspace} keyspace */
function conversionCard(keyspace) {
  const {move} = keyspace;
  if (!move) return null;
  // Both sizes are the engine's estimates, so the copy may seem larger than its source.
  const size = move.target_bytes === undefined ? null : sizeOf(keyspace);
  const copied = Math.min(move.target_bytes ?? 0, size ?? 0);
  return card(move.target ? `Converting to ${move.target}` : "Ending a conversion",
    facts([["Step", move.step], ["Copied", !!move.target && plural(move.keys, "key") +
      (size ? `, about ${bytes(copied)} of ${bytes(size)}` : "")]]),
    !!size && h("progress", {value: copied, max: size, "aria-label": "Copied"}));
}

/** @param {Keyspace} keyspace */
function limitsCard({database, priority, max_ops, max_bandwidth, max_connections, max_size}) {
  const cache = data.directory?.limits.find((limit) => limit.database === database);
  const policy = cache?.maxmemory_policy;
  return card("Limits", facts([
    ["Priority", priority ?? "normal"],
    ["Commands", max_ops ? `${count(max_ops)} per second on each node` : "unlimited"],
    ["Traffic", max_bandwidth ? `${bytes(max_bandwidth)} per second on each node` : "unlimited"],
    ["Connections", max_connections ? `${count(max_connections)} on each node` : "unlimited"],
    ["Size on disk", max_size ? `${bytes(max_size)}; above it, writes are refused` : "unlimited"],
    ["maxmemory", cache && `${bytes(cache.maxmemory)}; above it, ` +
      (policy === "noeviction" ? "writes are refused" : `keys are evicted (${policy})`)]]));
}

/** @param {Keyspace} keyspace */
function details(keyspace) {
  const {name, promises = META_SHARD_PROMISES} = keyspace;
  const codes = Object.entries(
    data.usage?.keyspaces.find((usage) => usage.name === name)?.error_codes ?? {});
  return [heading(keyspace), findingsCard(findingsOfKeyspace(keyspace)), conversionCard(keyspace),
    card("Usage now", usageTable([name], ""), codes.length > 0 &&
      row(note("Errors per second:"),
        codes.map(([code, each]) => badge(`${code} ${rate(each)}`, "warning")))),
    h("div", {class: "grid"},
      card("Guarantees", facts([["Writes", promises.write], ["Reads", promises.read],
        ["Data loss", promises.loss], ["Outage", promises.outage]])),
      limitsCard(keyspace))];
}

/** @param {string} name @param {string} span @returns {import("./state.js").Page} */
export function keyspacePage(name, span) {
  const content = stack();
  const history = historySection(`keyspaces/${encodeURIComponent(name)}`, span,
    (samples) => [keyspaceChart(samples, name)]);
  function update() {
    const keyspace = data.directory && keyspaces().find((each) => each.name === name);
    show(content, keyspace ? details(keyspace) :
      note(data.directory ? `No keyspace is named ${name}.` : absence("directory")));
    history.root.hidden = !keyspace;
    history.update();
  }
  return {root: stack(content, history.root), update, sources: ["usage", history.source]};
}
