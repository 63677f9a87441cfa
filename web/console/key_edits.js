// The changes that the key browser offers. None of them changes a TTL unless that is its purpose.
// @ts-check
import {askToConfirm} from "./actions.js";
import {redis} from "./api.js";
import {h} from "./dom.js";
import {findingsOfKind} from "./findings.js";
import {VALUE_BYTES_MAX} from "./key_types.js";
import {mayRun} from "./permissions.js";
import {bytesOf, join, textOf} from "./resp.js";
import {isPrimary, keyspaceTitle} from "./state.js";
import {editable, nameOf} from "./value_text.js";

/** @typedef {import("./resp.js").Argument} Argument */
/**
 * @typedef {object} Target
 * @property {import("./state.js").Keyspace} keyspace
 * @property {Uint8Array} key
 * @property {string} type
 * @property {number | null} ttl
 *
 * @typedef {object} Edit
 * @property {string} label Of the button.
 * @property {string} effect
 * @property {[string, Argument][]} [inputs] Their labels and initial values.
 * @property {[Argument[], Argument][]} [checks] Commands, and their replies unless another client
 *   has changed the key. They run just before the change.
 * @property {(...inputs: Uint8Array[]) => Argument[][]} commands
 * @property {boolean} [addsData] A full keyspace refuses it.
 * @property {string} [ifZero] The failure that the reply 0 stands for.
 */

const CHANGED = "The key has changed since it was read. Cancel, and refresh it.";
const EXISTS = "It already exists.";

/** @param {Target} target @param {Uint8Array} old @returns {Edit[]} */
export function stringEdits({keyspace: {api, replication}, key, ttl}, old) {
  // SET would detach the key from its lease, and Redis clients cannot learn which lease that is.
  if (api === "etcd" && ttl !== -1) return [];
  const options = api === "etcd" ? ["XX"] : replication === "leaderless" ? ["KEEPTTL"] :
    replication === "multi-leader" ? ["XX", "KEEPTTL"] : ["IFEQ", old, "KEEPTTL"];
  /** @type {Edit["checks"]} */
  const checks = [[["GET", key], old]];
  if (api === "etcd") checks.push([["TTL", key], "-1"]);
  return [{label: "Edit", effect: "The value is replaced.", inputs: [["Value", old]], checks,
    commands: (value) => [["SET", key, value, ...options]], addsData: true}];
}

/** @param {Target} target @returns {Edit[]} */
function additions({key, type}) {
  /** @param {string} noun @param {string[]} labels @param {Argument[]} words @returns {Edit[]} */
  const add = (noun, labels, ...words) => [{label: `Add ${noun}`, effect: `The ${noun} is added.`,
    inputs: labels.map((label) => [label, ""]), addsData: true, ifZero: EXISTS,
    // Otherwise an expired key would come back without its TTL.
    checks: [[["TYPE", key], type]], commands: (...inputs) => [[...words, ...inputs]]}];
  switch (type) {
    case "hash": return add("field", ["Field", "Value"], "HSETNX", key);
    case "list": return add("element", ["Element"], "RPUSHX", key);
    case "set": return add("member", ["Member"], "SADD", key);
    case "zset": return add("member", ["Score", "Member"], "ZADD", key, "NX");
    case "stream": return add("entry", ["Field", "Value"], "XADD", key, "*");
    default: return [];
  }
}

/** @param {Uint8Array} seconds */
function checkedTtl(seconds) {
  // EXPIRE with 0 would delete the key.
  if (!/^[1-9]\d*$/.test(textOf(seconds))) throw new Error("The TTL must be a number above 0.");
  return seconds;
}

/** The changes to a key as a whole. @param {Target} target @returns {Edit[]} */
export function keyEdits(target) {
  const {keyspace, key} = target;
  const ttl = target.ttl ?? -1;
  /** @type {Edit[]} */
  const expiry = [{label: "Set TTL", effect: "The key is deleted after this time.",
    inputs: [["Seconds", String(ttl > 0 ? ttl : 3600)]], ifZero: CHANGED,
    commands: (seconds) => [["EXPIRE", key, checkedTtl(seconds)]]}];
  if (ttl >= 0) {
    expiry.push({label: "Remove TTL", effect: "The key no longer expires.", ifZero: CHANGED,
      commands: () => [["PERSIST", key]]});
  }
  return [...additions(target),
    ...keyspace.api === "etcd" ? [] : expiry,
    {label: "Delete key", effect: "The key and its value are deleted. This cannot be undone.",
      commands: () => [["DEL", key]]}];
}

/** @param {Uint8Array} key @param {Uint8Array} index @param {Uint8Array} old @returns {Edit} */
function listRemoval(key, index, old) {
  // Redis removes elements only by value, and the list may have equal elements.
  const marker = `removed-${crypto.getRandomValues(new BigUint64Array(2)).join("-")}`;
  const remove = ["LREM", key, "1", marker];
  return {label: "Remove", effect: `The element at index ${textOf(index)} is removed.`,
    // The second check proves that the user may remove the marker.
    checks: [[["LINDEX", key, index], old], [remove, "0"]], addsData: true,
    commands: () => [["MULTI"], ["LSET", key, index, marker], remove, ["EXEC"]]};
}

/** @param {Target} target @param {import("./key_types.js").Item} item @returns {Edit[]} */
export function itemEdits({keyspace, key, type}, [id, old]) {
  /** @param {string} command @returns {Edit} */
  const removal = (command) => ({label: "Remove", effect: `${nameOf(id)} is removed from the key.`,
    commands: () => [[command, key, id]]});
  /**
   * @param {string} label @param {string} read @param {(value: Uint8Array) => Argument[]} write
   * @returns {Edit[]}
   */
  const change = (label, read, write) => old.length > VALUE_BYTES_MAX ? [] : [{label: "Edit",
    effect: `The ${label.toLowerCase()} ${type === "list" ? "at index" : "of"} ${nameOf(id)} is ` +
      "replaced.", inputs: [[label, old]], checks: [[[read, key, id], old]], addsData: true,
    commands: (value) => [write(value)]}];
  switch (type) {
    case "hash":
      // HSET would remove the field's TTL. Multi-leader keyspaces have no such TTLs.
      return keyspace.replication === "multi-leader" ?
        [...change("Value", "HGET", (value) => ["HSET", key, id, value]), removal("HDEL")] :
        [...change("Value", "HGET", (value) =>
          ["HSETEX", key, "FXX", "KEEPTTL", "FIELDS", "1", id, value])
          .map((edit) => ({...edit, ifZero: CHANGED})), removal("HDEL")];
    case "list":
      return [...change("Element", "LINDEX", (value) => ["LSET", key, id, value]),
        listRemoval(key, id, old)];
    case "zset":
      return [...change("Score", "ZSCORE", (score) => ["ZADD", key, "XX", score, id]),
        removal("ZREM")];
    default:
      return [removal(type === "set" ? "SREM" : "XDEL")];
  }
}

/** @param {Edit} edit */
const initialInputs = (edit) => (edit.inputs ?? []).map(([, value]) => bytesOf(value));

/**
 * The labels of the edits that the user may make and the keyspace accepts now.
 * @param {Target} target @param {Edit[]} edits
 */
export async function possibleEdits({keyspace}, edits) {
  if (!isPrimary()) return new Set();
  const isFull = findingsOfKind("keyspace_full").some(({subject}) => subject === keyspace.name);
  const needs = edits.flatMap((edit) =>
    [...edit.commands(...initialInputs(edit)), ...(edit.checks ?? []).map(([command]) => command)]
      .map((command) => ({edit, command})));
  const permitted = await mayRun(String(keyspace.database), needs.map(({command}) => command));
  const denied = new Set(needs.filter((_, i) => !permitted[i]).map(({edit}) => edit));
  return new Set(edits.filter((edit) => !denied.has(edit) && !(isFull && edit.addsData))
    .map(({label}) => label));
}

/** @param {import("./resp.js").Reply} reply @param {Argument} expected */
function isEqual(reply, expected) {
  if (reply === null) return false;
  const [a, b] = [reply instanceof Uint8Array ? reply : textOf(reply), expected].map(bytesOf);
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

/** @param {string} database @param {Argument[][]} commands */
async function runAll(database, commands) {
  const replies = commands.length === 0 ? [] : await redis(database, ...commands);
  const error = replies.flat().find((reply) => reply instanceof Error);
  if (error) throw error;
  return replies;
}

/** @param {string} database @param {Edit} edit @param {Argument[][]} commands */
async function apply(database, {checks = [], ifZero}, commands) {
  const current = await runAll(database, checks.map(([command]) => command));
  if (!checks.every(([, expected], i) => isEqual(current[i], expected))) throw new Error(CHANGED);
  const reply = (await runAll(database, commands)).at(-1);
  if (reply === null) throw new Error(CHANGED);
  if (reply === 0n && ifZero) throw new Error(ifZero);
}

/** @param {Target} target @param {Edit} edit @param {() => void} onDone */
export function confirmEdit({keyspace, key}, edit, onDone) {
  const editors = (edit.inputs ?? []).map(([label, value]) => {
    const {text, isEscaped, parse} = editable(bytesOf(value));
    const attributes = {class: "mono", spellcheck: "false"};
    const field = ["Value", "Element"].includes(label) ?
      h("textarea", {...attributes, rows: 8}, text) : h("input", {...attributes, value: text});
    return {label: isEscaped ? `${label}, with \\xHH for a byte and \\\\ for a backslash` : label,
      field, read: () => parse(field.value)};
  });
  const commands = () => edit.commands(...editors.map(({read}) => read()));
  askToConfirm({
    title: `${nameOf(key)} in ${keyspaceTitle(keyspace.name)}`,
    effect: edit.effect,
    verb: edit.label === "Edit" ? "Save" : edit.label,
    fields: editors.map(({label, field}) => [label, field]),
    command: () => commands().map(join).join("\n"),
    run: async () => {
      await apply(String(keyspace.database), edit, commands());
      onDone();
    },
  });
}
