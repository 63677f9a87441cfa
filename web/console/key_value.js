// The value of one key, with the buttons that change it.
// @ts-check
import {messageOf} from "./api.js";
import {badge, button, failure, h, note, row, show, spread, stack, table} from "./dom.js";
import {bytes, duration, plural} from "./format.js";
import {confirmEdit, itemEdits, keyEdits, possibleEdits, stringEdits} from "./key_edits.js";
import {
  COLLECTIONS, FIRST_POSITION, readItems, readString, summariesOf, VALUE_BYTES_MAX,
} from "./key_types.js";
import {bytesOf, textOf} from "./resp.js";
import {indentedJson, nameOf} from "./value_text.js";

/** @typedef {import("./key_edits.js").Edit} Edit */
/** @typedef {import("./key_edits.js").Target} Target */
/**
 * @typedef {object} Content The part of a value that is shown.
 * @property {string} [length]
 * @property {Edit[]} edits Of the value as a whole.
 * @property {import("./key_types.js").Item[]} items A string is one item.
 * @property {string | null} [next] The position of the next page.
 * @property {HTMLElement | false} [remark]
 */

// Permissions depend only on the command and the key, so one small item stands for all.
const ANY_ITEM = [bytesOf("0"), bytesOf("0")];

let formatsJson = true;

/** @param {Target} target @param {string} position @returns {Promise<Content>} */
async function readContent(target, position) {
  const {keyspace, key, type} = target;
  const collection = COLLECTIONS[type];
  if (collection) {
    const {items, next, length} = await readItems(keyspace, key, collection, position);
    return {items, next, edits: [], length: length === null ? "" : plural(length, "item")};
  }
  if (type !== "string") return {items: [], edits: []};
  const {value, isWhole, length} = await readString(keyspace, key);
  const edits = isWhole ? stringEdits(target, value) : [];
  return {items: [[value]], edits, length: bytes(length), remark: edits.length === 0 &&
    note(isWhole ? "A key with a lease cannot be edited here, because it would lose the lease." :
      `The first ${bytes(VALUE_BYTES_MAX)} are shown. A longer value cannot be edited here.`)};
}

/** @param {Uint8Array} cell */
function cellView(cell) {
  const json = formatsJson && cell.length <= VALUE_BYTES_MAX ? indentedJson(cell) : null;
  return h("pre", {}, json ?? textOf(cell));
}

/**
 * @param {import("./state.js").Keyspace} keyspace
 * @param {Uint8Array} key
 * @param {(summary: import("./key_types.js").Summary) => void} onRead Called whenever the key has
 *   been read, also after a change.
 */
export function valuePanel(keyspace, key, onRead) {
  const root = stack(note("Loading…"));
  /** Of the pages up to the one that is shown. */
  let positions = [FIRST_POSITION];
  let latest = 0;
  const heading = () => spread(h("h2", {class: "mono"}, nameOf(key)),
    button("Refresh", () => load([FIRST_POSITION])));

  /** @param {Target} target @param {Content} content @param {Set<string>} possible */
  function draw(target, content, possible) {
    const {type, ttl} = target;
    const {items, next} = content;
    const columns = COLLECTIONS[type]?.columns;
    /** @param {Edit[]} edits */
    const buttons = (edits) => edits.filter(({label}) => possible.has(label)).map((edit) =>
      button(edit.label, () => confirmEdit(target, edit, () => load(positions))));
    const hasJson = items.flat().some((cell) =>
      cell.length <= VALUE_BYTES_MAX && indentedJson(cell) !== null);
    function toggleJson() {
      formatsJson = !formatsJson;
      draw(target, content, possible);
    }
    show(root, heading(),
      spread(row(badge(type, "info"), !!content.length && badge(content.length), ttl !== null &&
          badge(ttl < 0 ? "no expiry" : `expires in ${duration(1000 * ttl)}`)),
      row(hasJson && button(formatsJson ? "Show raw" : "Format JSON", toggleJson),
        buttons([...content.edits, ...keyEdits(target)]))),
      columns ? table([...columns, ""], items.map((item) => [...item.map(cellView),
        h("div", {class: "row actions"}, buttons(itemEdits(target, item)))]), "") :
        items.flat().map(cellView),
      content.remark,
      (positions.length > 1 || !!next) && row(note(`Page ${positions.length}`),
        button("Previous", () => load(positions.slice(0, -1)), {disabled: positions.length === 1}),
        button("Next", () => load([...positions, next ?? ""]), {disabled: !next})));
  }

  /** @param {string[]} wanted */
  async function load(wanted) {
    const number = ++latest;
    try {
      const [summary] = await summariesOf(keyspace, [key]);
      if (summary instanceof Error) throw summary;
      onRead(summary);
      if (summary.type === "none") throw new Error("The key no longer exists.");
      const target = {keyspace, key, ...summary};
      // A value that cannot be read, such as one with huge items, can still be deleted.
      /** @type {Content} */
      const content = await readContent(target, wanted[wanted.length - 1])
        .catch((error) => ({items: [], edits: [], remark: failure(messageOf(error))}));
      const possible = await possibleEdits(target, [...content.edits, ...keyEdits(target),
        ...COLLECTIONS[target.type] ? itemEdits(target, ANY_ITEM) : []]);
      if (number !== latest) return;
      positions = wanted;
      draw(target, content, possible);
    } catch (error) {
      if (number === latest) show(root, heading(), failure(messageOf(error)));
    }
  }
  void load(positions);
  return root;
}
