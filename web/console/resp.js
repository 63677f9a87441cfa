// The Redis protocol (RESP2), and the quoting of redis-cli. Keys and values stay bytes until they
// are shown, so that binary keys work.
// @ts-check

/** @typedef {Uint8Array | string} Argument */
/** @typedef {Uint8Array | string | bigint | Error | null | any[]} Reply A string is a status. */

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const strictDecoder = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true});
const TEXT_BYTES_MAX = 64 * 1024;
const ITEMS_MAX = 1000;

/** @param {Argument} argument */
export const bytesOf = (argument) =>
  typeof argument === "string" ? encoder.encode(argument) : argument;

/** Null unless the bytes are UTF-8. @param {Uint8Array} data */
export function utf8Of(data) {
  try {
    return strictDecoder.decode(data);
  } catch {
    return null;
  }
}

/** @param {Argument[][]} commands */
export function encode(commands) {
  return new Blob(commands.flatMap((command) => [`*${command.length}\r\n`,
    ...command.flatMap((argument) => {
      const data = bytesOf(argument).slice();
      return [`$${data.length}\r\n`, data, "\r\n"];
    })]));
}

/** @param {Uint8Array} data @returns {Reply[]} */
export function decode(data) {
  let at = 0;
  /** @returns {Reply} */
  function next() {
    const end = data.indexOf(13, at);
    if (end < 0) throw new Error("The reply is incomplete.");
    const type = String.fromCharCode(data[at]);
    const line = decoder.decode(data.subarray(at + 1, end));
    at = end + 2;
    if (type === "+") return line;
    if (type === "-") return new Error(line);
    if (type === ":") return BigInt(line);
    const length = Number(line);
    if (length < 0) return null;
    if (type === "*") return Array.from({length}, next);
    at += length + 2;
    return data.subarray(end + 2, at - 2);
  }
  const replies = [];
  while (at < data.length) replies.push(next());
  return replies;
}

/** @param {number} byte */
const hex = (byte) => `\\x${byte.toString(16).padStart(2, "0")}`;

/** The character's bytes as \xHH. @param {string} character */
export const hexOf = (character) => Array.from(encoder.encode(character), hex).join("");

/** @param {string} text */
export const visible = (text) => text.replace(/(?!\r?\n)[\p{Cc}\p{Cf}]/gu, hexOf);

/**
 * Text as it is, with \xHH for binary data and for invisible characters, which could make two
 * different keys look alike.
 * @param {Reply | undefined} reply
 * @returns {string}
 */
export function textOf(reply) {
  if (Array.isArray(reply)) return reply.map(textOf).join(" ");
  if (!(reply instanceof Uint8Array)) return reply instanceof Error ? reply.message :
    `${reply ?? ""}`;
  let end = Math.min(reply.length, TEXT_BYTES_MAX);
  while (end < reply.length && end > TEXT_BYTES_MAX - 3 && reply[end] >> 6 === 2) end--;
  const part = reply.subarray(0, end);
  const rest = end < reply.length ? `… (${reply.length - end} more bytes)` : "";
  const text = utf8Of(part);
  return (text !== null ? visible(text) : Array.from(part, (byte) =>
    byte >= 32 && byte < 127 ? String.fromCharCode(byte) : hex(byte)).join("")) + rest;
}

/**
 * Text without loss: a backslash is doubled, so that \xHH is always one byte.
 * @param {Uint8Array} data
 */
export function escaped(data) {
  return utf8Of(data)?.replaceAll("\\", "\\\\").replace(/(?!\n)[\p{Cc}\p{Cf}]/gu, hexOf) ??
    Array.from(data, (byte) => byte === 92 ? "\\\\" :
      byte >= 32 && byte < 127 ? String.fromCharCode(byte) : hex(byte)).join("");
}

/** @param {Reply | undefined} reply @returns {Reply[]} Throws an error reply. */
export function listOf(reply) {
  if (reply instanceof Error) throw reply;
  return Array.isArray(reply) ? reply : [];
}

/** As redis-cli prints it. @param {Reply} reply @returns {string} */
export function describe(reply, indent = "") {
  if (reply === null) return "(nil)";
  if (reply instanceof Error) return `(error) ${reply.message}`;
  if (typeof reply === "bigint") return `(integer) ${reply}`;
  if (typeof reply === "string") return reply;
  if (!Array.isArray(reply)) return `"${textOf(reply)}"`;
  if (reply.length === 0) return "(empty array)";
  const lines = reply.slice(0, ITEMS_MAX).map((item, i) => {
    const number = `${i + 1}) `;
    return number + describe(item, indent + " ".repeat(number.length));
  });
  if (reply.length > ITEMS_MAX) lines.push(`… (${reply.length - ITEMS_MAX} more items)`);
  return lines.join(`\n${indent}`);
}

/** @param {string} text The content of double quotes. */
export function unescaped(text) {
  /** @type {Record<string, string>} */
  const controls = {n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07"};
  return Uint8Array.from(Array.from(text.matchAll(/\\x([0-9a-fA-F]{2})|\\(.)|[^\\]+/gsu))
    .flatMap(([plain, code, letter]) => code ? [parseInt(code, 16)] :
      Array.from(encoder.encode(letter ? controls[letter] ?? letter : plain))));
}

/** Splits a command line into its arguments. @param {string} line */
export function split(line) {
  const word = /\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s"']\S*))(?=\s|$)/suy;
  const words = [];
  while (word.lastIndex < line.trimEnd().length) {
    const found = word.exec(line);
    if (!found) throw new Error("The quotes are unbalanced.");
    words.push(found[1] !== undefined ? unescaped(found[1]) :
      encoder.encode(found[3] ?? found[2].replaceAll("\\'", "'")));
  }
  return words;
}

/** The line that split() turns into these arguments. @param {Argument[]} words */
export function join(words) {
  return words.map((word) => escaped(bytesOf(word))).map((text) => /^[^\s"'\\]+$/.test(text) ?
    text : `"${text.replaceAll('"', '\\"').replaceAll("\n", "\\n")}"`).join(" ");
}
