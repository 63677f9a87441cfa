// The syntax and summary of each command, from the server's COMMAND DOCS.
// @ts-check
import {redis} from "./api.js";
import {listOf, textOf} from "./resp.js";

/** @typedef {import("./resp.js").Reply} Reply */
/**
 * @typedef {object} CommandDoc
 * @property {string} name In capitals. A subcommand has two words.
 * @property {string} syntax
 * @property {string} summary
 * @property {string} group
 * @property {string} complexity
 * @property {string[]} tokens The keywords among its arguments.
 */

/** A map in RESP2 is a list of names and values. @param {Reply | undefined} reply */
function mapOf(reply) {
  const list = listOf(reply);
  return new Map(list.flatMap((name, i) => i % 2 === 0 ? [[textOf(name), list[i + 1]]] : []));
}

/** @param {Reply} reply @returns {string} */
function syntaxOf(reply) {
  const argument = mapOf(reply);
  const type = textOf(argument.get("type"));
  const flags = listOf(argument.get("flags")).map(textOf);
  const [isOptional, isRepeated] = [flags.includes("optional"), flags.includes("multiple")];
  const token = textOf(argument.get("token"));
  const parts = listOf(argument.get("arguments")).map(syntaxOf);
  let text = type === "pure-token" ? "" :
    parts.join(type === "oneof" ? " | " : " ") || textOf(argument.get("name"));
  if (parts.length > 0 && (isRepeated || (type === "oneof" && (token || !isOptional)))) {
    text = `(${text})`;
  }
  text = [token, text, isRepeated && "..."].filter(Boolean).join(" ");
  return isOptional ? `[${text}]` : text;
}

/** @param {Reply | undefined} reply @returns {CommandDoc[]} */
function docsIn(reply) {
  return Array.from(mapOf(reply)).flatMap(([key, value]) => {
    const doc = mapOf(value);
    const name = key.replace("|", " ").toUpperCase();
    const parameters = listOf(doc.get("arguments")).map(syntaxOf);
    return [{name, syntax: [name, ...parameters].join(" "), summary: textOf(doc.get("summary")),
      group: textOf(doc.get("group")), complexity: textOf(doc.get("complexity")),
      tokens: Array.from(new Set(parameters.join(" ").match(/\b[A-Z][A-Z\d_-]*/g)))},
    ...docsIn(doc.get("subcommands"))];
  });
}

/** @type {CommandDoc[] | undefined} */
let loaded;

/** Sorted by name. */
export async function loadCommandDocs() {
  return loaded ??= docsIn((await redis("0", ["COMMAND", "DOCS"]))[0])
    .sort((a, b) => a.name < b.name ? -1 : 1);
}

/** The answer to HELP. @param {CommandDoc[]} docs @param {string} topic */
export function helpFor(docs, topic) {
  if (!topic) {
    const groups = Array.from(new Set(docs.map(({group}) => `@${group}`))).sort();
    return `HELP COMMAND explains a command, and HELP @GROUP a group:\n${groups.join(" ")}`;
  }
  const found = docs.filter(({name, group}) => `@${group}` === topic.toLowerCase() ||
    `${name} `.startsWith(`${topic.toUpperCase()} `));
  if (found.length === 0) throw new Error(`No command or group is named ${topic}.`);
  return found.map(({syntax, summary, complexity}) => `${syntax}\n  ${summary}` +
    (found.length === 1 ? `\n  Complexity: ${complexity}` : "")).join("\n");
}
