// The keys that a scan has found, as a tree by prefix with a page of rows at a time.
// @ts-check
import {messageOf} from "./api.js";
import {badge, button, failure, h, note, pager, row, show, spread, stack, table} from "./dom.js";
import {bytes, count, duration, groupBy, plural} from "./format.js";
import {keyOf} from "./key_scan.js";
import {summariesOf} from "./key_types.js";
import {nameOf} from "./value_text.js";

/** @typedef {import("./key_scan.js").KeyScan} KeyScan */
/** @typedef {import("./key_scan.js").Name} Name */
/** @typedef {import("./key_types.js").Summary} Summary */
/** @typedef {{kind: "key" | "folder" | "more", name: Name, depth: number, keys?: number}} Row */

const ROWS = 50;
const INDENT_MAX = 8;
// The summaries of a page must fit into one request.
const SUMMARIZED_KEY_BYTES_MAX = 4096;

/**
 * The rows below `parent`: its folders, then its keys.
 * @param {KeyScan} scan @param {Set<Name>} open
 * @param {Name[]} names @param {Name} parent @param {number} depth
 * @returns {Row[]}
 */
function rowsOf(scan, open, names, parent, depth) {
  const folders = groupBy(names, (name) => scan.folderOf(name, parent));
  const keys = folders.get("") ?? [];
  folders.delete("");
  /** @type {(kind: Row["kind"], name: Name, keys?: number) => Row} */
  const rowOf = (kind, name, keys) => ({kind, name, depth, keys});
  return [
    ...Array.from(folders).flatMap(([folder, inside]) => [rowOf("folder", folder, inside.length),
      ...open.has(folder) ? rowsOf(scan, open, inside, folder, depth + 1) : []]),
    ...keys.map((name) => rowOf("key", name)),
    ...parent && scan.unread.has(parent) ? [rowOf("more", parent)] : []];
}

/** @param {Summary | Error | undefined} summary */
function summaryCells(summary) {
  if (!summary) return ["", "", ""];
  if (summary instanceof Error) {
    const text = summary.message.startsWith("NOPERM") ? "no access" : "error";
    return [h("span", {class: "muted", title: summary.message}, text), "", ""];
  }
  const {type, ttl, size} = summary;
  if (type === "none") return [note("deleted"), "", ""];
  return [badge(type, "info"), ttl === -1 ? "none" : duration(ttl && 1000 * ttl), bytes(size)];
}

export class KeyTree {
  root = stack();
  /** @type {Set<Name>} */
  #open = new Set();
  /** Undefined while it is being read. @type {Map<Name, Summary | Error | undefined>} */
  #summaries = new Map();
  /** @type {Name | undefined} */
  #selected;
  #first = 0;
  #isReading = false;
  #error = "";

  /** @param {KeyScan} scan @param {(name: Name) => void} onSelect */
  constructor(scan, onSelect) {
    this.scan = scan;
    this.onSelect = onSelect;
    void this.#readMore("");
  }

  /** Shows a newer summary of a key. @param {Name} name @param {Summary} summary */
  revise(name, summary) {
    if (summary.type === "none") this.scan.forget(name);
    this.#summaries.set(name, summary);
    this.#draw();
  }

  /** @param {Name} folder */
  async #readMore(folder) {
    [this.#isReading, this.#error] = [true, ""];
    this.#draw();
    await this.scan.readMore(folder).catch((error) => this.#error = messageOf(error));
    this.#isReading = false;
    this.#draw();
  }

  /** @param {Row[]} rows */
  async #summarize(rows) {
    const names = rows.filter(({kind, name}) => kind === "key" && !this.#summaries.has(name) &&
      name.length <= SUMMARIZED_KEY_BYTES_MAX).map(({name}) => name);
    if (names.length === 0) return;
    for (const name of names) this.#summaries.set(name, undefined);
    const summaries = await summariesOf(this.scan.keyspace, names.map(keyOf))
      .catch((error) => names.map(() => new Error(messageOf(error))));
    names.forEach((name, i) => this.#summaries.set(name, summaries[i]));
    this.#draw();
  }

  /** @param {Row} row */
  #click({kind, name}) {
    if (kind === "key") {
      this.#selected = name;
      this.onSelect(name);
    } else if (!this.#open.delete(name)) {
      this.#open.add(name);
    }
    this.#draw();
  }

  /** @param {Name} folder */
  #moreButton(folder) {
    return button(folder ? `Load more of ${nameOf(keyOf(folder))}` : "Load more",
      () => this.#readMore(folder), {disabled: this.#isReading});
  }

  /** Whether the folder may have more keys than were found. @param {Name} folder */
  #isPartial(folder) {
    const {unread, readsRanges} = this.scan;
    return Array.from(unread).some(([other, next]) => other.startsWith(folder) ||
      (folder.startsWith(other) && (!readsRanges || !!next?.startsWith(folder, 1))));
  }

  /** @param {Row} entry */
  #cells(entry) {
    const {kind, name, depth, keys} = entry;
    const label = kind === "more" ? this.#moreButton(name) :
      button(nameOf(keyOf(name)), () => this.#click(entry), {class: `${kind} mono`,
        "aria-expanded": kind === "folder" && String(this.#open.has(name)),
        "aria-current": kind === "key" && name === this.#selected});
    return [
      h("div", {class: "branch"},
        Array.from({length: Math.min(depth, INDENT_MAX)}, () => h("span", {class: "indent"})),
        label, kind === "folder" && badge(count(keys) + (this.#isPartial(name) ? "+" : ""))),
      ...summaryCells(kind === "key" ? this.#summaries.get(name) : undefined)];
  }

  #draw() {
    const {names, unread} = this.scan;
    const rows = rowsOf(this.scan, this.#open, names, "", 0);
    while (this.#first > 0 && this.#first >= rows.length) this.#first -= ROWS;
    const shown = rows.slice(this.#first, this.#first + ROWS);
    show(this.root,
      spread(
        row(note(this.#isReading ? "Loading…" :
          plural(names.length, "key") + (unread.size > 0 ? " so far" : "")),
        unread.has("") && this.#moreButton("")),
        row(pager(this.#first, ROWS, rows.length, (first) => {
          this.#first = first;
          this.#draw();
        }))),
      this.#error !== "" && failure(this.#error),
      table(["Key", "Type", "TTL", "Size"], shown.map((entry) => this.#cells(entry)), ""));
    void this.#summarize(shown);
  }
}
