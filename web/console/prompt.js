// The command prompt. Each line is one request on a new connection.
// @ts-check
import {askToConfirm, redisCli} from "./actions.js";
import {messageOf, redis} from "./api.js";
import {helpFor, loadCommandDocs} from "./command_help.js";
import {completion} from "./completion.js";
import {card, form, h, note, stack} from "./dom.js";
import {databaseField} from "./keys.js";
import {describe, split, textOf} from "./resp.js";

const ENTRIES_MAX = 100;
// After MULTI or OSTRAKA.BEGIN, the next line would commit at once, although the user expects it to
// be part of a transaction.
const NEED_CONNECTION = ["MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "READONLY", "READWRITE",
  "ASKING", "OSTRAKA.BEGIN", "OSTRAKA.COMMIT", "OSTRAKA.ROLLBACK", "OSTRAKA.CONSISTENCY",
  "OSTRAKA.SESSION", "OSTRAKA.LAST"];

/** The commands that need a confirmation, and what they do. @type {[RegExp, string][]} */
const DESTRUCTIVE = [
  [/^FLUSHALL\b/i, "It deletes all keys of databases 0 to 15 and of the selected database."],
  [/^FLUSHDB\b/i, "It deletes all keys of the selected database."],
  [/^SWAPDB\b/i, "All clients of each database then see the keys of the other."],
  [/^FUNCTION FLUSH\b/i, "It deletes all function libraries."],
  [/^SHUTDOWN\b/i, "It stops the node that serves this page."],
  [/^CONFIG SET (.* )?maxmemory(-policy)? /is, "A size limit can evict keys of the selected " +
    "database, on all nodes."]];

/** @returns {import("./state.js").Page} */
export function promptPage() {
  const database = databaseField("0");
  const line = h("input", {class: "grow mono", "aria-label": "Command", autocomplete: "off",
    spellcheck: "false", placeholder: "SET greeting \"hello, world\""});
  // Its listeners come first, so that an open list takes the arrow keys from the history.
  const suggestions = completion(line, NEED_CONNECTION);
  const transcript = h("div", {class: "transcript", role: "log"});
  /** @type {string[]} */
  const history = [];
  let recalled = 0;
  // Lines run in the order in which they were entered.
  let queue = Promise.resolve();

  /** @param {string} text */
  function addEntry(text) {
    const output = h("pre", {class: "muted"}, "…");
    transcript.append(h("div", {}, h("pre", {}, h("b", {}, `[${database.number()}]> ${text}`)),
      output));
    if (transcript.childElementCount > ENTRIES_MAX) transcript.firstElementChild?.remove();
    return (/** @type {import("./resp.js").Reply} */ reply) => {
      output.className = reply instanceof Error ? "reply error" : "reply";
      output.textContent = describe(reply);
      transcript.scrollTop = transcript.scrollHeight;
    };
  }

  /** @param {string} text */
  function run(text) {
    const words = split(text);
    const name = textOf(words[0]).toUpperCase();
    if (name === "HELP") {
      const print = addEntry(text);
      return void loadCommandDocs().then((docs) => helpFor(docs, textOf(words.slice(1))))
        .then(print, print);
    }
    if (NEED_CONNECTION.includes(name)) {
      throw new Error(`${name} needs a lasting connection: use redis-cli, or a script.`);
    }
    const selects = name === "SELECT" && words.length === 2;
    const number = selects ? textOf(words[1]) : database.number();
    const send = async () => {
      const print = addEntry(text);
      // At once, so that the next line cannot reach the previous database.
      if (selects) database.choose(number);
      queue = queue.then(() => redis(number, selects ? ["PING"] : words)).then(
        ([reply]) => print(selects && reply === "PONG" ? "OK" : reply),
        (error) => print(new Error(messageOf(error))));
    };
    const effect = DESTRUCTIVE.find(([pattern]) => pattern.test(textOf(words)))?.[1];
    if (!effect) return void send();
    askToConfirm({title: `Run ${name} in database ${number}`, effect, verb: `Run ${name}`,
      command: () => redisCli(["-n", number, ...words.map(textOf)]), run: send});
  }

  function submit() {
    const text = line.value.trim();
    if (!text) return;
    recalled = history.push(text);
    line.value = "";
    suggestions.close();
    try {
      run(text);
    } catch (error) {
      addEntry(text)(new Error(messageOf(error)));
    }
  }
  line.addEventListener("keydown", (event) => {
    if (event.defaultPrevented || !["ArrowUp", "ArrowDown"].includes(event.key)) return;
    event.preventDefault();
    recalled = Math.max(0, Math.min(history.length, recalled + (event.key === "ArrowUp" ? -1 : 1)));
    line.value = history[recalled] ?? "";
    suggestions.close();
  });
  const root = stack(h("h1", {}, "Command prompt"), card(
    note("Commands run with your permissions. Tab completes a word, and HELP explains a command."),
    transcript, form("row", submit, database.input, line, h("button", {class: "primary"}, "Run")),
    suggestions.root));
  return {root, update: database.update};
}
