// The map and the table of shards. Both are bounded, however many shards there are.
// @ts-check
import {actionButton, splitShard} from "./actions.js";
import {
  badge, button, card, filterBox, h, keepInAddress, note, pager, row, show, spread, stack, table,
} from "./dom.js";
import {bytes, count, groupBy, plural, some, sum, totalOf} from "./format.js";
import {absence, data, keyspaces, keyspaceTitle} from "./state.js";

/** @typedef {import("./state.js").Shard} Shard */
/** @typedef {Shard & {tone: import("./dom.js").Tone, state: string, rank: number}} Rated */

// Beyond this, one cell stands for several adjacent shards.
const CELLS_MAX = 120;
const KEYSPACES_MAX = 12;
const ROWS = 50;
const META_SHARD = 1;

/** The shard that holds the unsharded databases. @returns {Shard[]} */
function metaShard() {
  if (!data.status) return [];
  const names = keyspaces().filter(({partition}) => partition === "whole").map(({name}) => name);
  const usage = data.usage?.keyspaces.filter(({name}) => names.includes(name));
  return [{id: META_SHARD, keyspace: "meta shard", range: "the unsharded databases of 0 to 15",
    leader: data.status.leader, copies: data.status.nodes.map(({name}) => name),
    operations: usage ? sum(usage, ({commands}) => commands) : null, bytes: null}];
}

/** @param {Rated} shard */
function splitButton(shard) {
  const keyspace = data.directory?.keyspaces.find(({name}) => name === shard.keyspace);
  const hasFixedShards = ["primary-backup", "chain"].includes(keyspace?.replication ?? "");
  if (!keyspace || keyspace.api || hasFixedShards) return null;
  return actionButton("Split", () => splitShard(shard),
    shard.leader === null ? "The shard has no leader." : shard.doing ? "The shard is busy." : "");
}

/** @param {Shard} shard @param {Set<string>} down @returns {Rated} */
function rated(shard, down) {
  const missing = shard.copies.filter((name) => down.has(name));
  if (shard.leader === null) return {...shard, tone: "critical", state: "no leader", rank: 4};
  if (missing.length > 0 || shard.failure) {
    const state = shard.failure ?? `${missing.join(", ")} unreachable`;
    return {...shard, tone: "warning", state, rank: 3};
  }
  if (shard.doing) return {...shard, tone: "moving", state: shard.doing, rank: 2};
  return {...shard, tone: "info", state: "", rank: shard.hot_key ? 1 : 0};
}

/** @param {Rated} shard @param {string} filter */
function matches(shard, filter) {
  if (filter.startsWith("node=")) return shard.copies.includes(filter.slice(5));
  if (filter.startsWith("keyspace=")) return shard.keyspace.split("~")[0] === filter.slice(9);
  return String(shard.id) === filter ||
    [shard.keyspace, shard.state, shard.hot_key ?? ""].some((text) => text.includes(filter));
}

/** @param {string} name @param {Rated[]} shards @param {(shards: Rated[]) => void} select */
function keyspaceMap(name, shards, select) {
  const size = Math.ceil(shards.length / CELLS_MAX);
  const groups = Array.from({length: Math.ceil(shards.length / size)},
    (_, i) => shards.slice(i * size, (i + 1) * size));
  const loads = groups.map((group) => sum(group, (shard) => shard.operations));
  const loadMax = Math.max(1, ...loads);
  const stored = totalOf(shards, (shard) => shard.bytes);
  const isFew = shards.length <= 32;
  return stack(
    row(h("h2", {}, keyspaceTitle(name)), note(`${plural(shards.length, "shard")} · ` +
      `${count(totalOf(shards, (s) => s.operations))} ops/s` +
      (stored === null ? "" : ` · ${bytes(stored)}`) +
      (size > 1 ? ` · ${size} shards per cell` : ""))),
    h("div", {class: isFew ? "cells few" : "cells"}, groups.map((group, i) => {
      const worst = group.reduce((a, b) => b.rank > a.rank ? b : a);
      const what = size > 1 ? plural(group.length, "shard") : `Shard ${worst.id}, ${worst.range}`;
      const title = `${what}: ${count(totalOf(group, (shard) => shard.operations))} ops/s ` +
        worst.state;
      const hot = group.some((shard) => shard.hot_key) ? "hot" : "";
      return button(isFew ? worst.leader ?? "none" : "", () => select(group), {title,
        "aria-label": title,
          class: `cell ${worst.tone} heat${Math.ceil(3 * loads[i] / loadMax)} ${hot}`});
    })));
}

function legend() {
  return h("div", {class: "row muted"},
    [["info", "idle"], ["info heat3", "busy"], ["info hot", "hot key"],
    ["moving", "moving"], ["warning", "degraded"], ["critical", "no leader"]]
    .flatMap(([classes, text]) => [h("span", {class: `cell ${classes}`}), text]));
}

/** @param {Rated[]} shards */
function shardTable(shards) {
  return table(
    ["Shard", "Keyspace", "Range", "Leader", "Replicas", "Ops/s", "Size", "Hot key", "State", ""],
    shards.map((shard) => [shard.id, keyspaceTitle(shard.keyspace), shard.range,
      shard.leader ?? "–", some(shard.copies), count(shard.operations), bytes(shard.bytes),
      h("code", {}, shard.hot_key), shard.state ? badge(shard.state, shard.tone) :
        badge("ok", "ok"),
      splitButton(shard)]), "No shard matches.");
}

/** @param {string} initialFilter @returns {import("./state.js").Page} */
export function shardsPage(initialFilter) {
  /** @type {Set<number> | null} */
  let selected = null;
  let first = 0;
  const filter = filterBox("Keyspace, shard, state or node=NAME", () => {
    keepInAddress("shards", filter.value);
    select(null);
  });
  filter.value = initialFilter;
  const content = stack();

  /** @param {Rated[] | null} shards */
  function select(shards) {
    selected = shards && new Set(shards.map((shard) => shard.id));
    turnTo(0);
  }
  /** @param {number} index */
  function turnTo(index) {
    first = index;
    update();
  }
  function update() {
    if (!data.shards) return show(content, note(absence("shards")));
    const {shards, total, reason} = data.shards;
    const down = new Set(data.status?.nodes.filter((n) => !n.reachable).map((n) => n.name));
    const found = [...metaShard(), ...shards].map((shard) => rated(shard, down))
      .filter((shard) => matches(shard, filter.value.trim()));
    const maps = Array.from(groupBy(found, (shard) => shard.keyspace));
    const listed = found.filter((shard) => selected?.has(shard.id) ?? true)
      .sort((a, b) => b.rank - a.rank || (b.operations ?? 0) - (a.operations ?? 0) || a.id - b.id);
    if (first >= listed.length) first = 0;
    show(content,
      total !== undefined &&
        note(`This node's own copy of the directory is shown (${count(shards.length)} of ` +
          `${count(total)} shards). It may be stale, and lacks hot keys and moves. ` +
          `Reason: ${reason}`),
      card(spread(h("h2", {}, "Shards and their leaders, in key order"), legend()),
        maps.slice(0, KEYSPACES_MAX).map(([name, all]) => keyspaceMap(name, all, select)),
        maps.length > KEYSPACES_MAX &&
          note(`Filter to see ${plural(maps.length - KEYSPACES_MAX, "more keyspace")}.`)),
      card(spread(h("h2", {}, "Problems and moves first, then by load"),
        row(selected && button("Show all", () => select(null)),
          pager(first, ROWS, listed.length, turnTo))),
      shardTable(listed.slice(first, first + ROWS))));
  }
  const root = stack(spread(h("h1", {}, "Shards"), filter), content);
  return {root, update, sources: ["shards", "usage"]};
}
