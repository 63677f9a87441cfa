// Completes command names and keywords in the prompt, and shows the syntax of the command.
// @ts-check
import {messageOf} from "./api.js";
import {loadCommandDocs} from "./command_help.js";
import {h, note, show, stack} from "./dom.js";

/** @typedef {import("./command_help.js").CommandDoc} CommandDoc */
/** @typedef {{word: string, detail: string}} Suggestion */

const SUGGESTIONS_MAX = 8;

/**
 * The command that the line begins with, and the completions of its last word.
 * @param {CommandDoc[]} docs @param {string} line
 * @returns {{command?: CommandDoc, suggestions: Suggestion[]}}
 */
function analyse(docs, line) {
  const text = line.slice(line.lastIndexOf("\n") + 1)
    .toUpperCase().trimStart().replace(/\s+/g, " ").replace(/^HELP /, "");
  const start = text.lastIndexOf(" ") + 1;
  const command = docs.findLast(({name}) => `${text} `.startsWith(`${name} `));
  const names = docs.filter(({name}) => text && name.startsWith(text) && !name.includes(" ", start))
    .map(({name, summary}) => ({word: name.slice(start), detail: summary}));
  // The word after the command's name is usually a key, which no keyword should replace.
  const isKey = command?.syntax.startsWith(`${command.name} key`) &&
    start === command.name.length + 1;
  const tokens = start === 0 || start === text.length || isKey ? [] : (command?.tokens ?? [])
    .filter((token) => token.startsWith(text.slice(start))).map((word) => ({word, detail: ""}));
  return {command, suggestions: [...names, ...tokens].slice(0, SUGGESTIONS_MAX)};
}

/**
 * @param {HTMLTextAreaElement} input
 * @param {string[]} unusable Commands that are not suggested.
 */
export function completion(input, unusable) {
  const root = stack();
  /** @type {CommandDoc[]} */
  let docs = [];
  /** @type {Suggestion[]} */
  let suggestions = [];
  /** The suggestion that the arrow keys have reached, or -1. */
  let active = -1;
  let problem = "";

  function draw() {
    const {command} = analyse(docs, input.value);
    input.setAttribute("aria-expanded", String(suggestions.length > 0));
    input.setAttribute("aria-activedescendant", active < 0 ? "" : `suggestion${active}`);
    show(root,
      command && h("div", {id: "syntax", class: "row"}, h("code", {}, command.syntax),
        h("span", {class: "muted"}, command.summary)),
      h("div", {id: "suggestions", role: "listbox"}, suggestions.map(({word, detail}, i) =>
        h("div", {id: `suggestion${i}`, role: "option", "aria-selected": i === active,
          onclick: () => accept(word)}, h("code", {}, word), h("span", {class: "muted"}, detail)))),
      problem !== "" && note(`Completion is not available: ${problem}`));
  }
  /** @param {Suggestion[]} list */
  function offer(list) {
    [suggestions, active] = [list, -1];
    draw();
  }
  const suggest = () => offer(input.selectionStart === input.value.length ?
    analyse(docs, input.value).suggestions : []);
  /** @param {string} word */
  function accept(word) {
    input.value = `${input.value.slice(0, input.value.search(/(?<!\S)\S*$/))}${word} `;
    input.focus();
    suggest();
  }

  input.setAttribute("role", "combobox");
  input.setAttribute("aria-controls", "suggestions");
  input.addEventListener("input", suggest);
  input.addEventListener("keydown", (event) => {
    const {key, shiftKey} = event;
    if (suggestions.length === 0) return;
    if ((key === "Tab" && !shiftKey) || (key === "Enter" && active >= 0)) {
      accept(suggestions[Math.max(active, 0)].word);
    } else if (key === "ArrowDown" || key === "ArrowUp") {
      active = key === "ArrowDown" ? (active + 1) % suggestions.length :
        (active > 0 ? active : suggestions.length) - 1;
      draw();
    } else if (key === "Escape") {
      offer([]);
    } else {
      return;
    }
    event.preventDefault();
  });
  loadCommandDocs().then((all) => docs = all.filter(({name}) => !unusable.includes(name)),
    (error) => problem = messageOf(error)).then(suggest);
  return {root, close: () => offer([])};
}
