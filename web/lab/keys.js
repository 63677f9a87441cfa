// Keys of the page, and the help that lists them.
import {byId, el} from "./dom.js";
import {closeMenu, isMenuOpen, openDialog} from "./menu.js";

// [keys, what they are called, what they do, method of the app].
export const KEYS_HELP = [
  [[" "], "Space", "play or pause", "toggle"],
  [["ArrowRight"], "→", "step forward", "stepOn"],
  [["ArrowLeft"], "←", "step back", "stepBack"],
  [["Home"], "Home", "to the beginning", "rewind"],
  [["End"], "End", "to the end", "toEnd"],
  [["+", "="], "+", "faster", "faster"],
  [["-"], "−", "slower", "slower"],
  [["h"], "h", "show or fold heartbeats", "switchFolds"],
  [["t"], "t", "light or dark", "switchTheme"],
  [["l"], "l", "large text", "switchLarge"],
  [["?"], "?", "this help", "help"],
];

const SIGNS_HELP = [
  ["◆", "a decision or result, on which properties are checked"],
  ["○", "a state change that the process reports"],
  ["•", "a message is received"],
  ["▷", "a client request"],
  ["□", "a timer fires"],
  ["✕", "a message is lost, a process crashes"],
  ["◎", "red ring: part of a counter-example"],
];

function table(rows) {
  return el("table", {class: "keys"}, rows.map(([sign, text]) =>
    el("tr", {}, el("td", {}, el("kbd", {}, sign)), el("td", {}, text))));
}

export function helpDialog() {
  openDialog("Help",
    el("p", {}, "Time runs downwards, and each process is a line. Everything after the cursor is " +
      "faint. A run opens at its decisive event; Home goes to its start. Time is not to scale: " +
      "periods with only heartbeats are left out (+137 ms)."),
    el("p", {}, "The headers show the state at the cursor. A cell is a log entry with its term " +
      "on top: filled when committed, dashed until it is on disk, struck out when truncated."),
    el("p", {}, "Click a message to drop, delay or duplicate it. Click the line of a process to " +
      "crash, restart or pause it. Click between two lines to add a partition. The run forks " +
      "there and continues with the real code. The URL describes the whole run, so you can " +
      "share it."),
    el("div", {class: "help-columns"},
      el("div", {}, el("h3", {}, "Keys"),
        table([...KEYS_HELP.map(([, sign, text]) => [sign, text]),
          ["Esc", "close the menu or dialog"]])),
      el("div", {}, el("h3", {}, "Signs"), table(SIGNS_HELP))),
    el("p", {class: "dim"}, "Without a mouse: step to a time; the list beside the diagram " +
      "shows its processes and messages as buttons that open the same menus."));
}

// A dialog that has just closed keeps the focus until the browser draws again.
const TYPING = "input:not([type=range]), select, textarea, dialog[open], #menu";

function isTyping(target) {
  return target.closest?.(TYPING) !== null;
}

export function bindKeys(app) {
  addEventListener("keydown", (event) => {
    if (event.key === "Escape" && isMenuOpen()) {
      closeMenu();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event.target)) return;
    if (byId("dialog").open) return;
    const found = KEYS_HELP.find(([keys]) => keys.includes(event.key));
    if (!found) return;
    if (event.key === " " && event.target.closest?.("button, a, summary")) return;
    if (event.target.type === "range" && event.key.startsWith("Arrow")) return;
    event.preventDefault();
    app[found[3]]();
  });
}
