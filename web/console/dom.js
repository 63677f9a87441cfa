// Builds and updates the page. Strings only ever become text nodes or attribute values.
// @ts-check
import {count} from "./format.js";

/** @typedef {Node | string | number | null | undefined | false} Child */
/** @typedef {Record<string, string | number | boolean | undefined | (() => void)>} Attributes */
/** @typedef {"ok" | "warning" | "critical" | "moving" | "info" | ""} Tone */

/** @param {(Child | Child[])[]} children */
function nodesOf(children) {
  return children.flat().flatMap((child) => {
    if (child === null || child === undefined || child === false) return [];
    return [child instanceof Node ? child : document.createTextNode(String(child))];
  });
}

/**
 * @template {HTMLElement | SVGElement} T
 * @param {T} element
 * @param {Attributes} attributes A function is the click handler.
 * @param {(Child | Child[])[]} children
 */
function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.onclick = value;
    else if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  element.append(...nodesOf(children));
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} attributes
 * @param {...(Child | Child[])} children
 */
export function h(tag, attributes = {}, ...children) {
  return filled(document.createElement(tag), attributes, children);
}

/** @param {string} tag @param {Attributes} attributes @param {...(Child | Child[])} children */
export function svg(tag, attributes, ...children) {
  return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/** @param {Node} old @param {Node} fresh */
function patch(old, fresh) {
  if (!(old instanceof Element && fresh instanceof Element)) {
    if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
    return;
  }
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const {name, value} of Array.from(fresh.attributes)) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  if (old instanceof HTMLElement && fresh instanceof HTMLElement) old.onclick = fresh.onclick;
  show(old, Array.from(fresh.childNodes));
}

/**
 * Makes `children` the content of `parent`. Existing nodes are reused, so that a refresh keeps the
 * focus and the selection.
 * @param {Element} parent
 * @param {...(Child | Child[])} children
 */
export function show(parent, ...children) {
  const existing = Array.from(parent.childNodes);
  const wanted = nodesOf(children);
  wanted.forEach((fresh, i) => {
    if (!existing[i]) parent.append(fresh);
    else if (existing[i].nodeName === fresh.nodeName) patch(existing[i], fresh);
    else existing[i].replaceWith(fresh);
  });
  existing.slice(wanted.length).forEach((old) => old.remove());
}

/** @param {...(Child | Child[])} children */
export const row = (...children) => h("div", {class: "row"}, ...children);
/** @param {...(Child | Child[])} children */
export const spread = (...children) => h("div", {class: "row spread"}, ...children);
/** @param {...(Child | Child[])} children */
export const stack = (...children) => h("div", {class: "stack"}, ...children);
/** @param {string} text */
export const note = (text) => h("p", {class: "muted"}, text);
/** @param {string} text */
export const failure = (text) => h("p", {class: "error", role: "alert"}, text);
/** @param {string} text @param {Tone} tone */
export const badge = (text, tone = "") => h("span", {class: `badge ${tone}`}, text);
/** @param {string} text @param {() => void} onclick @param {Attributes} more */
export const button = (text, onclick, more = {}) =>
  h("button", {type: "button", onclick, ...more}, text);

/** @param {string} page @param {string} argument @param {string} text */
export const link = (page, argument, text = argument) =>
  h("a", {href: `#${page}/${encodeURIComponent(argument)}`}, text);

/** Keeps a page's state in its address, for a reload. @param {...string} parts */
export const keepInAddress = (...parts) =>
  history.replaceState(null, "", `#${parts.map(encodeURIComponent).join("/")}`);

/** @param {string[]} options */
export const choice = (options) => h("select", {}, options.map((text) => h("option", {}, text)));

/**
 * The position and the buttons for a list that is shown `size` rows at a time.
 * @param {number} first @param {number} size @param {number} total
 * @param {(first: number) => void} turnTo
 */
export function pager(first, size, total, turnTo) {
  const last = Math.min(first + size, total);
  return total > size ? [note(`${count(first + 1)}–${count(last)} of ${count(total)}`),
    button("Previous", () => turnTo(first - size), {disabled: first === 0}),
    button("Next", () => turnTo(last), {disabled: last === total})] : [];
}

/** @param {string | Node} title @param {...(Child | Child[])} children */
export function card(title, ...children) {
  return h("section", {class: "card"},
    typeof title === "string" ? h("h2", {}, title) : title, ...children);
}

/** @param {string[]} headings @param {(Child | Child[])[][]} rows @param {string} whenEmpty */
export function table(headings, rows, whenEmpty = "None.") {
  if (rows.length === 0) return note(whenEmpty);
  return h("div", {class: "scroll"}, h("table", {},
    h("thead", {}, h("tr", {}, headings.map((text) => h("th", {}, text)))),
    h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((cell) => h("td", {}, cell)))))));
}

/** @param {[string, Child][]} pairs Pairs without a value are left out. */
export function facts(pairs) {
  return h("dl", {}, pairs.flatMap(([name, value]) =>
    value || value === 0 ? [h("dt", {}, name), h("dd", {}, value)] : []));
}

/** @param {string} command */
export function commandLine(command) {
  // Browsers offer the clipboard only over HTTPS and on localhost.
  return h("div", {class: "command"}, h("code", {}, command),
    navigator.clipboard && button("Copy", () => void navigator.clipboard.writeText(command)));
}

/** @param {string} classes @param {() => void} onSubmit @param {...(Child | Child[])} children */
export function form(classes, onSubmit, ...children) {
  const element = h("form", {class: classes}, ...children);
  element.addEventListener("submit", (event) => {
    event.preventDefault();
    onSubmit();
  });
  return element;
}

/** @param {string} label @param {() => void} onInput */
export function filterBox(label, onInput) {
  const input = h("input", {type: "search", placeholder: label, "aria-label": label, size: 40});
  input.addEventListener("input", onInput);
  return input;
}
