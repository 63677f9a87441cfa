// The key browser: the search form, the tree of keys, and the selected key's value.
// @ts-check
import {card, form, h, keepInAddress, note, show, stack} from "./dom.js";
import {keyOf, KeyScan} from "./key_scan.js";
import {KeyTree} from "./key_tree.js";
import {COLLECTIONS, hasOnlyStrings} from "./key_types.js";
import {valuePanel} from "./key_value.js";
import {absence, data, keyspaces, keyspaceTitle} from "./state.js";

const SEPARATORS = [":", "/", ".", ""];

/**
 * The choice of a keyspace, by its database number.
 * @param {string} initial @param {(number: string) => unknown} onChoice
 */
export function databaseField(initial, onChoice = () => {}) {
  let number = initial || "0";
  const input = h("select", {"aria-label": "Keyspace"});
  input.addEventListener("input", () => choose(input.value));
  function update() {
    const labels = new Map(keyspaces().map(({name, database, api}) => [String(database),
      name === String(database) ? keyspaceTitle(name) : `${name} (${api ?? database})`]));
    if (!labels.has(number)) labels.set(number, `database ${number}`);
    show(input, Array.from(labels, ([value, label]) => h("option", {value}, label)));
    if (input.value !== number) input.value = number;
  }
  /** @param {string} chosen */
  function choose(chosen) {
    number = chosen;
    onChoice(number);
    update();
  }
  return {input, update, choose, number: () => number};
}

/** @param {string} label @param {[string, string][]} options Values and their texts. */
const selection = (label, options) => h("select", {"aria-label": label},
  options.map(([value, text]) => h("option", {value}, text)));

/** The parts of the address of the last search. @type {string[]} */
let lastSearch = [];

/**
 * @param {...string} parts The database, the pattern, the type and the separator.
 * @returns {import("./state.js").Page}
 */
export function keysPage(...parts) {
  const initial = parts[0] ? parts : lastSearch;
  const database = databaseField(initial[0]);
  const pattern = h("input", {class: "grow mono", "aria-label": "Pattern", value: initial[1],
    placeholder: "A prefix, or a pattern such as *:eu"});
  const type = selection("Type", ["", "string", ...Object.keys(COLLECTIONS)]
    .map((name) => [name, name || "All types"]));
  const separator = selection("View",
    SEPARATORS.map((sign) => [sign, sign ? `Tree by ${sign}` : "Flat list"]));
  type.value = Object.hasOwn(COLLECTIONS, initial[2]) || initial[2] === "string" ? initial[2] : "";
  const [list, value] = [h("div", {id: "keys"}), h("div", {id: "value"})];
  /** @type {import("./state.js").Keyspace | undefined} */
  let keyspace;

  function search() {
    const before = keyspace;
    const chosen = keyspace = data.directory &&
      keyspaces().find((each) => String(each.database) === database.number());
    value.replaceChildren(note("Select a key."));
    if (!chosen) {
      return list.replaceChildren(note(data.directory ?
        `No keyspace has the database number ${database.number()}.` : absence("directory")));
    }
    if (chosen.api !== before?.api) separator.value = chosen.api === "etcd" ? "/" : ":";
    if (!before && SEPARATORS.includes(initial[3])) separator.value = initial[3];
    type.disabled = hasOnlyStrings(chosen);
    if (type.disabled) type.value = "";
    lastSearch = [database.number(), pattern.value, type.value, separator.value];
    keepInAddress("keys", ...lastSearch);
    const scan = new KeyScan(chosen,
      {pattern: pattern.value, type: type.value, separator: separator.value});
    const tree = new KeyTree(scan, (name) => value.replaceChildren(
      valuePanel(chosen, keyOf(name), (summary) => tree.revise(name, summary))));
    list.replaceChildren(tree.root);
  }
  for (const field of [database.input, type, separator]) field.addEventListener("change", search);
  function update() {
    database.update();
    if (!keyspace) search();
  }
  const root = stack(h("h1", {}, "Keys"),
    form("row", search, database.input, pattern, type, separator,
      h("button", {class: "primary"}, "Search")),
    h("div", {class: "browser"}, card(list), card(value)));
  return {root, update};
}
