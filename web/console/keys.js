// The key browser. It reads only the first part of a value, so a large value costs the node little.
// @ts-check
import {messageOf, redis} from "./api.js";
import {badge, button, card, failure, form, h, note, row, show, stack, table} from "./dom.js";
import {bytes, count, duration, plural} from "./format.js";
import {listOf, textOf} from "./resp.js";
import {data} from "./state.js";

/** @typedef {import("./resp.js").Reply} Reply */

const PAGE_KEYS = 100;
// A pattern may match nothing in many batches, so one click makes only this many calls.
const SCANS_MAX = 20;
const STRING_BYTES = 65536;

/**
 * By type: the command for the size, the command for the first part, and the columns.
 * @type {Record<string, [string, string[], string[]] | undefined>}
 */
const READERS = {
  string: ["STRLEN", ["GETRANGE", "0", String(STRING_BYTES - 1)], []],
  hash: ["HLEN", ["HSCAN", "0", "COUNT", "100"], ["Field", "Value"]],
  list: ["LLEN", ["LRANGE", "0", "99"], ["Element"]],
  set: ["SCARD", ["SSCAN", "0", "COUNT", "100"], ["Member"]],
  zset: ["ZCARD", ["ZRANGE", "0", "99", "WITHSCORES"], ["Member", "Score"]],
  stream: ["XLEN", ["XRANGE", "-", "+", "COUNT", "100"], ["ID", "Fields"]],
};

/** The field for a database number, which suggests the keyspaces. @param {string} initial */
export function databaseField(initial) {
  const input = h("input", {type: "number", min: 0, max: 65535, required: true,
    value: initial || "0", list: "databases"});
  const names = h("datalist", {id: "databases"});
  const update = () => show(names, data.directory?.keyspaces.filter((keyspace) => !keyspace.api)
    .map((keyspace) => h("option", {value: keyspace.database}, keyspace.name)));
  return {input, update, label: h("label", {}, "Database ", input, names)};
}

/** @param {string} database @param {Uint8Array} key */
async function valueView(database, key) {
  const [typeReply, ttl] = await redis(database, ["TYPE", key], ["PTTL", key]);
  if (typeReply instanceof Error) throw typeReply;
  const type = textOf(typeReply);
  const reader = READERS[type];
  if (!reader) return [note(type === "none" ? "The key no longer exists." : `Type: ${type}`)];
  const [sizeCommand, [command, ...options], columns] = reader;
  let [size, part] = await redis(database, [sizeCommand, key], [command, key, ...options]);
  // Leaderless keyspaces have GET, but not every command for strings.
  if (type === "string" && part instanceof Error) [part] = await redis(database, ["GET", key]);
  if (part instanceof Error) throw part;
  const total = typeof size === "bigint" ? Number(size) : null;
  const heading = row(badge(type, "info"),
    badge(type === "string" ? bytes(total) : plural(total ?? 0, "item")),
    typeof ttl === "bigint" &&
      badge(ttl < 0n ? "no expiry" : `expires in ${duration(Number(ttl))}`));
  if (type === "string") {
    return [heading, h("pre", {}, textOf(part)),
      (total ?? 0) > STRING_BYTES && note(`The first ${bytes(STRING_BYTES)} are shown.`)];
  }
  let items = listOf(command.endsWith("SCAN") ? listOf(part)[1] : part);
  if (type === "stream") items = items.flatMap(listOf);
  const rows = Array.from({length: items.length / columns.length}, (_, i) =>
    columns.map((_, column) => h("pre", {}, textOf(items[i * columns.length + column]))));
  return [heading, table(columns, rows),
    rows.length < (total ?? 0) && note(`The first ${count(rows.length)} items are shown.`)];
}

/** @param {string} database @param {string} pattern @param {string} start */
async function scanPage(database, pattern, start) {
  /** @type {Reply[]} */
  const keys = [];
  let cursor = start;
  for (let calls = 0; calls < SCANS_MAX && keys.length < PAGE_KEYS; calls++) {
    const [reply] = await redis(database,
      ["SCAN", cursor, "MATCH", pattern, "COUNT",
        String(keys.length > 0 || calls === 0 ? PAGE_KEYS : 1000)]);
    const [next, batch] = listOf(reply);
    keys.push(...listOf(batch));
    cursor = textOf(next);
    if (cursor === "0") break;
  }
  return {keys: keys.flatMap((key) => key instanceof Uint8Array ? [key] : []), cursor};
}

/** @param {string} initialDatabase @returns {import("./state.js").Page} */
export function keysPage(initialDatabase) {
  const database = databaseField(initialDatabase);
  const pattern = h("input", {class: "grow mono", placeholder: "Pattern, such as user:*",
    "aria-label": "Pattern"});
  const list = stack();
  const value = h("div", {class: "stack", id: "value"}, note("Select a key."));

  /** Shows a view unless a later one was requested meanwhile. @param {HTMLElement} target */
  function loader(target) {
    let latest = 0;
    return async (/** @type {Promise<import("./dom.js").Child[]>} */ view) => {
      const number = ++latest;
      show(target, note("Loading…"));
      const children = await view.catch((error) => [failure(messageOf(error))]);
      if (number === latest) show(target, children);
    };
  }
  const [showList, showValue] = [loader(list), loader(value)];

  /** @param {string} number @param {string} match @param {string} start */
  async function listView(number, match, start) {
    const {keys, cursor} = await scanPage(number, match, start);
    /** @param {Uint8Array} key */
    const open = (key) => showValue(valueView(number, key).then((view) =>
      [h("h2", {class: "mono"}, textOf(key)), ...view]));
    return [
      h("div", {class: "keys"}, keys.map((key) =>
        button(textOf(key).slice(0, 200) || "(empty key)", () => open(key), {class: "key mono"}))),
      row(note(plural(keys.length, "key") + (cursor === "0" ? "; the scan is complete." : "")),
        cursor !== "0" && button("Next", () => showList(listView(number, match, cursor))))];
  }
  const search = () => showList(listView(database.input.value, pattern.value || "*", "0"));
  void search();
  const root = stack(h("h1", {}, "Keys"),
    form("row", search, database.label, pattern, h("button", {class: "primary"}, "Search")),
    h("div", {class: "browser"}, card("Keys", list), card("Value", value)));
  return {root, update: database.update};
}
