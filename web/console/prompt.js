// The command prompt. Each line is one command, and one request on a new connection.
// @ts-check
import {askToConfirm, redisCli} from "./actions.js";
import {messageOf, promptDatabase, redis} from "./api.js";
import {helpFor, loadCommandDocs} from "./command_help.js";
import {completion} from "./completion.js";
import {card, form, h, note, stack} from "./dom.js";
import {plural} from "./format.js";
import {databaseField} from "./keys.js";
import {describe, split, textOf} from "./resp.js";

const ENTRIES_MAX = 100;
const LINES_SHOWN_MAX = 8;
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

/** @typedef {import("./resp.js").Reply} Reply */

/**
 * Runs one line. Throws if it is refused, or if the user does not confirm it.
 * @param {string} text @param {ReturnType<typeof databaseField>} database
 * @returns {Promise<Reply>}
 */
async function run(text, database) {
  const words = split(text);
  const name = textOf(words[0]).toUpperCase();
  if (name === "HELP") return helpFor(await loadCommandDocs(), textOf(words.slice(1)));
  if (NEED_CONNECTION.includes(name)) {
    throw new Error(`${name} needs a lasting connection: use redis-cli, or a script.`);
  }
  if (name === "SELECT") {
    const wanted = textOf(words.slice(1));
    if (!/^\d{1,5}$/.test(wanted)) throw new Error("SELECT needs the number of a database.");
    await redis(wanted, ["PING"]);
    database.choose(String(Number(wanted)));
    return "OK";
  }
  const number = database.number();
  const effect = DESTRUCTIVE.find(([pattern]) => pattern.test(textOf(words)))?.[1];
  if (effect) {
    let isConfirmed = false;
    await askToConfirm({title: `Run ${name} in database ${number}`, effect, verb: `Run ${name}`,
      command: () => redisCli(["-n", number, ...words.map(textOf)]),
      run: async () => isConfirmed = true});
    if (!isConfirmed) throw new Error(`${name} was cancelled.`);
  }
  return (await redis(number, words))[0];
}

/** @param {HTMLElement} transcript @param {string} heading */
function addEntry(transcript, heading) {
  const output = h("pre", {class: "muted"}, "…");
  transcript.append(h("div", {}, h("pre", {}, h("b", {}, heading)), output));
  if (transcript.childElementCount > ENTRIES_MAX) transcript.firstElementChild?.remove();
  transcript.scrollTop = transcript.scrollHeight;
  return (/** @type {Reply} */ reply) => {
    output.className = reply instanceof Error ? "reply error" : "reply";
    output.textContent = describe(reply);
    transcript.scrollTop = transcript.scrollHeight;
  };
}

function createPrompt() {
  const database = databaseField(promptDatabase.get(), promptDatabase.set);
  // A one-line field would join pasted lines into one command.
  const line = h("textarea", {class: "grow mono", rows: 1, "aria-label": "Command",
    autocomplete: "off", spellcheck: "false", placeholder: "SET greeting \"hello, world\""});
  // Its listeners come first, so that an open list takes Enter and the arrow keys.
  const suggestions = completion(line, NEED_CONNECTION);
  const transcript = h("div", {class: "transcript", role: "log"});
  /** @type {string[]} */
  const history = [];
  let recalled = 0;
  /** The line that is running, and those that wait for it. @type {string[]} */
  let queue = [];

  async function runQueue() {
    database.input.disabled = true;
    while (queue.length > 0) {
      const print = addEntry(transcript, `[${database.number()}]> ${queue[0]}`);
      const reply = await run(queue[0], database).catch((error) => new Error(messageOf(error)));
      queue.shift();
      // After a failed SELECT or MULTI, for example, the next lines would do something else.
      const dropped = reply instanceof Error ? queue.splice(0).length : 0;
      print(dropped === 0 ? reply :
        new Error(`${textOf(reply)}\nNot run: ${plural(dropped, "later line")}.`));
    }
    database.input.disabled = false;
  }

  const fit = () => line.rows = Math.min(LINES_SHOWN_MAX, line.value.split("\n").length);
  /** @param {string} text */
  function setLine(text) {
    line.value = text;
    fit();
    suggestions.close();
  }
  function submit() {
    const text = line.value.trim();
    if (!text) return;
    recalled = history.push(text);
    setLine("");
    const isIdle = queue.length === 0;
    queue = queue.concat(text.split("\n").map((each) => each.trim()).filter(Boolean));
    if (isIdle) void runQueue();
  }
  line.addEventListener("input", fit);
  line.addEventListener("keydown", (event) => {
    const {key} = event;
    const isAtEdge = !(key === "ArrowUp" ? line.value.slice(0, line.selectionStart) :
      line.value.slice(line.selectionEnd)).includes("\n");
    if (event.defaultPrevented || event.isComposing || event.shiftKey) return;
    if (key === "Enter") {
      submit();
    } else if ((key === "ArrowUp" || key === "ArrowDown") && isAtEdge) {
      recalled = Math.max(0, Math.min(history.length, recalled + (key === "ArrowUp" ? -1 : 1)));
      setLine(history[recalled] ?? "");
    } else {
      return;
    }
    event.preventDefault();
  });
  const root = stack(h("h1", {}, "Command prompt"), card(
    note("Each line is one command, and runs with your permissions. Tab completes a word, and " +
      "HELP explains a command."),
    transcript, form("row", submit, database.input, line, h("button", {class: "primary"}, "Run")),
    suggestions.root));
  return {root, update: database.update, transcript};
}

/** Lasts while other pages are shown. @type {ReturnType<typeof createPrompt> | undefined} */
let kept;

/** @returns {import("./state.js").Page} */
export function promptPage() {
  const {transcript} = kept ??= createPrompt();
  requestAnimationFrame(() => transcript.scrollTop = transcript.scrollHeight);
  return kept;
}
