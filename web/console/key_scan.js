// Finds the keys of a keyspace, a batch at a time.
// @ts-check
import {redis} from "./api.js";
import {bytes, count} from "./format.js";
import {bytesOf, listOf, textOf} from "./resp.js";

/** @typedef {string} Name A key or a prefix with one character per byte, so it sorts bytewise. */

const BATCH_KEYS = 500;
const RANGE_KEYS = 100;
// A pattern may match nothing in many calls, so one batch makes only this many.
const CALLS_MAX = 20;
const KEYS_MAX = 20_000;
const BYTES_MAX = 32 * 2 ** 20;

/** @param {Name} name */
export const keyOf = (name) => Uint8Array.from(name, (character) => character.charCodeAt(0));

/** @param {import("./resp.js").Reply} reply @returns {Name} */
const nameIn = (reply) => reply instanceof Uint8Array ?
  Array.from(reply, (byte) => String.fromCharCode(byte)).join("") : "";

/** The least name above all names that begin with `folder`. @param {Name} folder */
const nameAfter = (folder) =>
  folder.slice(0, -1) + String.fromCharCode(folder.charCodeAt(folder.length - 1) + 1);

/**
 * The patterns of SCAN for what the user has typed: the beginning of a name as it is displayed,
 * or a pattern of Redis. `arr[0]*` can be either, so it finds both `arr[0]` and `arr0`.
 * @param {string} text
 * @returns {Name[]}
 */
function patternsOf(text) {
  /** @param {Name} name */
  const quoted = (name) => name.replace(/[\\*?[\]]/g, "\\$&");
  /** @param {Name} name @param {(byte: Name) => Name} use */
  const withBytes = (name, use) =>
    name.replace(/\\x([\da-f]{2})/g, (_, code) => use(String.fromCharCode(parseInt(code, 16))));
  const typed = nameIn(bytesOf(text));
  const prefix = typed.replace(/\*$/, "");
  // A key may also contain the four characters of an escape.
  const patterns = [prefix, withBytes(prefix, (byte) => byte)].map((name) => `${quoted(name)}*`);
  if (/[*?[\\]/.test(withBytes(prefix, () => ""))) patterns.push(withBytes(typed, quoted));
  return patterns;
}

export class KeyScan {
  /** In bytewise order. @type {Name[]} */
  names = [];
  /**
   * The folders that have unread keys, and where each continues. "" is the whole keyspace.
   * @type {Map<Name, string | null>}
   */
  unread = new Map([["", null]]);

  /**
   * @param {import("./state.js").Keyspace} keyspace
   * @param {{pattern: string, type: string, separator: string}} options Each may be empty.
   */
  constructor(keyspace, {pattern, type, separator}) {
    this.keyspace = keyspace;
    this.database = String(keyspace.database);
    /** The cursor of each pattern that has unread keys. */
    this.cursors = new Map(patternsOf(pattern).map((each) => [each, "0"]));
    this.typeOption = type ? ["TYPE", type] : [];
    this.separator = separator;
    this.readsRanges = !pattern && ["whole", "range"].includes(keyspace.partition);
  }

  /**
   * The folder directly below `parent` that holds `name`, or "".
   * @param {Name} name @param {Name} parent
   */
  folderOf(name, parent) {
    return this.separator && name.slice(0, name.indexOf(this.separator, parent.length + 1) + 1);
  }

  /** Reads the next batch of an unread folder. @param {Name} folder */
  async readMore(folder) {
    if (this.names.length >= KEYS_MAX ||
        this.names.reduce((all, name) => all + name.length, 0) >= BYTES_MAX) {
      throw new Error(`The browser holds at most ${count(KEYS_MAX)} keys or ${bytes(BYTES_MAX)} ` +
        "of names. Search with a narrower pattern.");
    }
    const found = new Set(this.names);
    const wanted = found.size + BATCH_KEYS;
    try {
      for (let calls = 0; calls < CALLS_MAX && this.unread.has(folder); calls++) {
        const names = await (this.readsRanges ? this.#readRange(folder) : this.#scan());
        // An etcd keyspace returns all matches of a pattern at once.
        if (names.length > KEYS_MAX) throw new Error("Too many keys match. Narrow the pattern.");
        for (const name of names) found.add(name);
        // In key order, the first keys say little about the other folders.
        if (found.size >= wanted && !(this.readsRanges && this.separator)) break;
      }
    } finally {
      this.names = Array.from(found).sort();
    }
  }

  /** @param {Name} name Of a key that no longer exists. */
  forget(name) {
    this.names = this.names.filter((each) => each !== name);
  }

  async #scan() {
    const asked = Array.from(this.cursors);
    const replies = (await redis(this.database, ...asked.map(([pattern, cursor]) =>
      ["SCAN", cursor, "MATCH", keyOf(pattern), "COUNT", String(BATCH_KEYS), ...this.typeOption])))
      .map(listOf);
    replies.forEach(([cursor], i) => {
      if (textOf(cursor) === "0") this.cursors.delete(asked[i][0]);
      else this.cursors.set(asked[i][0], textOf(cursor));
    });
    if (this.cursors.size === 0) this.unread.delete("");
    return replies.flatMap(([, keys]) => listOf(keys).map(nameIn));
  }

  /**
   * Skips the rest of a large folder, which would otherwise hide all folders after it.
   * @param {Name} folder
   * @returns {Promise<Name[]>}
   */
  async #readRange(folder) {
    const [reply] = await redis(this.database, ["OSTRAKA.RANGE",
      keyOf(this.unread.get(folder) ?? "-"), folder ? keyOf(`(${nameAfter(folder)}`) : "+",
      "LIMIT", String(RANGE_KEYS), ...this.typeOption]);
    const isFirstCall = this.unread.get(folder) === null;
    if (isFirstCall && reply instanceof Error && reply.message.startsWith("NOPERM")) {
      this.readsRanges = false;  // a user with key patterns may still scan
      return [];
    }
    const [bound, keys] = listOf(reply);
    const [next, names] = [nameIn(bound), listOf(keys).map(nameIn)];
    const child = this.folderOf(next.slice(1), folder);
    if (bound === null) {
      this.unread.delete(folder);
    } else if (child && names[0]?.startsWith(child)) {
      this.unread.set(child, next).set(folder, `[${nameAfter(child)}`);
    } else {
      this.unread.set(folder, next);
    }
    return names;
  }
}
