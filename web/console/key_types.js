// Reads keys of each type. Only a part of a value is read, so a large value costs the node little.
// @ts-check
import {redis} from "./api.js";
import {bytesOf, listOf, textOf} from "./resp.js";

/** @typedef {import("./resp.js").Reply} Reply */
/** @typedef {import("./state.js").Keyspace} Keyspace */
/**
 * @typedef {{type: string, ttl: number | null, size: number | null}} Summary `ttl` is in seconds,
 *   and -1 without an expiry.
 * @typedef {Uint8Array[]} Item One cell for each column.
 * @typedef {object} Collection
 * @property {string} length The command for the number of items.
 * @property {string[]} columns
 * @property {(position: string) => string[]} read The command for a page, without the key.
 * @property {(reply: Reply, position: string) => {items: Item[], next: string | null}} page
 */

export const VALUE_BYTES_MAX = 64 * 1024;
export const FIRST_POSITION = "0";
const PAGE_ITEMS = 50;

/** etcd and leaderless keyspaces have only strings, and few commands. @param {Keyspace} keyspace */
export const hasOnlyStrings = ({api, replication}) =>
  api === "etcd" || replication === "leaderless";

/** @param {Reply} reply */
const cellOf = (reply) => reply instanceof Uint8Array ? reply : bytesOf(textOf(reply));

/** @param {Reply} reply @param {number} width @returns {Item[]} */
function itemsOf(reply, width) {
  const cells = listOf(reply).map(cellOf);
  return Array.from({length: cells.length / width},
    (_, i) => cells.slice(i * width, (i + 1) * width));
}

/**
 * @param {string} command @param {string} length @param {string[]} columns
 * @returns {Collection}
 */
function scanned(command, length, columns) {
  return {length, columns, read: (cursor) => [command, cursor, "COUNT", String(PAGE_ITEMS)],
    page(reply) {
      const [cursor, cells] = listOf(reply);
      return {items: itemsOf(cells, columns.length),
        next: textOf(cursor) === "0" ? null : textOf(cursor)};
    }};
}

/**
 * These types read one item more than a page, to learn where the next page begins.
 * @param {Item[]} items @param {(item: Item) => string} positionOf
 */
const paged = (items, positionOf) => ({items: items.slice(0, PAGE_ITEMS),
  next: items.length > PAGE_ITEMS ? positionOf(items[PAGE_ITEMS]) : null});

/** @param {string} index @param {number} distance */
const plus = (index, distance) => String(Number(index) + distance);

/** @type {Record<string, Collection | undefined>} */
export const COLLECTIONS = {
  hash: scanned("HSCAN", "HLEN", ["Field", "Value"]),
  list: {length: "LLEN", columns: ["Index", "Element"],
    read: (index) => ["LRANGE", index, plus(index, PAGE_ITEMS)],
    page: (reply, index) => paged(listOf(reply).map((element, i) =>
      [bytesOf(plus(index, i)), cellOf(element)]), ([next]) => textOf(next))},
  set: scanned("SSCAN", "SCARD", ["Member"]),
  zset: {length: "ZCARD", columns: ["Member", "Score"],
    read: (rank) => ["ZRANGE", rank, plus(rank, PAGE_ITEMS), "WITHSCORES"],
    page: (reply, rank) => paged(itemsOf(reply, 2), () => plus(rank, PAGE_ITEMS))},
  stream: {length: "XLEN", columns: ["ID", "Fields"],
    read: (id) => ["XRANGE", id, "+", "COUNT", String(PAGE_ITEMS + 1)],
    page: (reply) => paged(listOf(reply).map(listOf).map(([id, fields]) =>
      [cellOf(id), bytesOf(itemsOf(fields, 2).map((pair) => pair.map(textOf).join(": "))
        .join("\n"))]), ([id]) => textOf(id))},
};

/** @param {Reply | undefined} reply */
const numberOf = (reply) => typeof reply === "bigint" ? Number(reply) : null;

/**
 * An error stands for a key that the user may not read.
 * @param {Keyspace} keyspace @param {Uint8Array[]} keys
 * @returns {Promise<(Summary | Error)[]>}
 */
export async function summariesOf(keyspace, keys) {
  const size = hasOnlyStrings(keyspace) ? ["STRLEN"] : ["MEMORY", "USAGE"];
  const replies = await redis(String(keyspace.database),
    ...keys.flatMap((key) => [["TYPE", key], ["TTL", key], [...size, key]]));
  return keys.map((_, i) => {
    const [type, ttl, bytes] = replies.slice(3 * i);
    return type instanceof Error ? type :
      {type: textOf(type), ttl: numberOf(ttl), size: numberOf(bytes)};
  });
}

/**
 * The first VALUE_BYTES_MAX bytes of a string.
 * @param {Keyspace} keyspace @param {Uint8Array} key
 */
export async function readString(keyspace, key) {
  const [reply, length] = await redis(String(keyspace.database),
    hasOnlyStrings(keyspace) ? ["GET", key] : ["GETRANGE", key, "0", String(VALUE_BYTES_MAX)],
    ["STRLEN", key]);
  if (reply instanceof Error) throw reply;
  const value = cellOf(reply);
  return {value: value.subarray(0, VALUE_BYTES_MAX), isWhole: value.length <= VALUE_BYTES_MAX,
    length: numberOf(length)};
}

/**
 * @param {Keyspace} keyspace @param {Uint8Array} key @param {Collection} collection
 * @param {string} position
 */
export async function readItems(keyspace, key, collection, position) {
  const [command, ...options] = collection.read(position);
  const [reply, length] = await redis(String(keyspace.database), [command, key, ...options],
    [collection.length, key]);
  return {...collection.page(reply, position), length: numberOf(length)};
}
