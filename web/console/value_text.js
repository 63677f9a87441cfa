// Values as text for reading and for editing.
// @ts-check
import {bytesOf, escaped, hexOf, textOf, unescaped, utf8Of, visible} from "./resp.js";

const NAME_LENGTH_MAX = 200;
// Deeper indentation would make the text grow with the square of the value's size.
const JSON_DEPTH_MAX = 32;

/** A key or a prefix on one line. @param {Uint8Array} key */
export function nameOf(key) {
  const text = textOf(key).replace(/[\r\n]/g, hexOf);
  return text.length > NAME_LENGTH_MAX ? `${text.slice(0, NAME_LENGTH_MAX)}…` :
    text || "(empty key)";
}

/**
 * A JSON object or array with indentation, or null for any other value. Only white space changes,
 * because parsing and printing would round large numbers and drop repeated names.
 * @param {Uint8Array} value
 */
export function indentedJson(value) {
  const text = utf8Of(value) ?? "";
  if (!/^\s*[[{]/.test(text)) return null;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let [out, depth] = ["", 0];
  const newLine = () => `\n${"  ".repeat(depth)}`;
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|\{\s*}|\[\s*]|[^\s"{}[\],:]+|\S/g)) {
    if (token === "{" || token === "[") {
      if (++depth > JSON_DEPTH_MAX) return null;
      out += token + newLine();
    } else if (token === "}" || token === "]") {
      depth--;
      out += newLine() + token;
    } else {
      out += token === "," ? `,${newLine()}` : token === ":" ? ": " : token;
    }
  }
  return visible(out);
}

/**
 * The text for an editor, and the way back to bytes. A value that a text field would change or
 * hide, such as one with a carriage return, is edited with escapes.
 * @param {Uint8Array} value
 * @returns {{text: string, isEscaped: boolean, parse: (text: string) => Uint8Array}}
 */
export function editable(value) {
  const text = utf8Of(value);
  if (text !== null && !/(?![\n\t])[\p{Cc}\p{Cf}]/u.test(text)) {
    return {text, isEscaped: false, parse: bytesOf};
  }
  return {text: escaped(value), isEscaped: true, parse(edited) {
    if (edited.replace(/\\(\\|x[0-9a-fA-F]{2})/g, "").includes("\\")) {
      throw new Error("A backslash must begin \\xHH or \\\\.");
    }
    return unescaped(edited);
  }};
}
