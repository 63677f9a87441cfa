// Logs in, and shows the page that the URL's fragment names: #PAGE, or #PAGE/ARGUMENT/….
// @ts-check
import {activityPage} from "./activity.js";
import {
  isLoggedIn, isRejection, logIn, logOut, messageOf, resumeLogin, session, silentSince,
} from "./api.js";
import {backupsPage} from "./backups.js";
import {button, failure, form, h, note, row, show, stack} from "./dom.js";
import {verdict} from "./findings.js";
import {time} from "./format.js";
import {keysPage} from "./keys.js";
import {keyspacePage, keyspacesPage} from "./keyspaces.js";
import {nodePage} from "./node_details.js";
import {nodesPage} from "./nodes.js";
import {overviewPage} from "./overview.js";
import {promptPage} from "./prompt.js";
import {replicationPage} from "./replication.js";
import {shardsPage} from "./shards.js";
import {data, poll, startPolling} from "./state.js";

/** @type {[string, (...parts: string[]) => import("./state.js").Page][]} */
const PAGES = [
  ["Overview", overviewPage],
  ["Nodes", (name) => name ? nodePage(name) : nodesPage()],
  ["Shards", shardsPage],
  ["Keyspaces", (name, span) => name ? keyspacePage(name, span) : keyspacesPage()],
  ["Replication", replicationPage], ["Backups", backupsPage], ["Activity", activityPage],
  ["Keys", keysPage], ["Prompt", promptPage]];

const OTHER_CONSOLES_MAX = 10;

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {import("./state.js").Page | undefined} */
let page;
let isRedrawRequested = false;

/** This page in the console of another node. @param {import("./state.js").Member} node */
function consoleOf({http, http_tls, peer = ""}) {
  // A password that was sent with TLS must not be sent without it.
  const usesTls = location.protocol === "https:" || !http;
  const [, host, port] = /^(.*):(\d+)$/.exec((usesTls ? http_tls : http) ?? "") ?? [];
  const name = host === "0.0.0.0" || host === "[::]" ? peer.replace(/:\d+$/, "") : host;
  return /^([\w.-]+|\[[\da-f:.]+])$/i.test(name ?? "") &&
    `${usesTls ? "https" : "http"}://${name}:${port}/${location.hash}`;
}

/** @param {number} since */
function silenceNotice(since) {
  const links = (data.status?.nodes ?? []).flatMap((node) => {
    const href = node.reachable && node.name !== session?.node && consoleOf(node);
    return href ? [h("a", {href}, node.name)] : [];
  }).slice(0, OTHER_CONSOLES_MAX);
  return h("div", {class: "card banner critical"},
    h("p", {}, h("b", {}, `${session?.node} at ${location.host} does not answer.`),
      ` This page shows the state of ${time(since)}, which may be out of date.`),
    links.length > 0 && row("Open the console of another node:", links));
}

function redraw() {
  isRedrawRequested = false;
  page?.update();
  const {tone, sentence} = verdict();
  const isElsewhere = !document.getElementById("health");
  const since = silentSince();
  part("page").classList.toggle("stale", since !== null);
  if (since !== null) return show(part("notice"), silenceNotice(since));
  show(part("notice"), isElsewhere && (tone === "critical" || tone === "warning") &&
    h("div", {class: `card banner ${tone}`},
      h("p", {}, sentence, " ", h("a", {href: "#overview"}, "Details"))));
}

function fragmentParts() {
  try {
    return location.hash.slice(1).split("/").map(decodeURIComponent);
  } catch {
    return [];  // a mistyped address leads to the overview
  }
}

function navigate() {
  const [name, first = "", second = "", ...more] = fragmentParts();
  const [title, create] = PAGES.find(([each]) => each.toLowerCase() === name) ?? PAGES[0];
  document.title = `${title} · ${session?.node} · Ostraka`;
  show(part("pages"), PAGES.map(([each]) =>
    h("a", {href: `#${each.toLowerCase()}`, "aria-current": each === title && "page"}, each)));
  page = create(first, second, ...more);
  part("page").replaceChildren(page.root);
  redraw();
  poll();
}

function start() {
  show(part("account"), isLoggedIn() ?
    [`${session?.user} (${session?.role}) on ${session?.node}`, button("Log out", logOut)] :
    `${session?.node}, no password`);
  startPolling({
    onChange: () => {
      if (!isRedrawRequested) requestAnimationFrame(redraw);
      isRedrawRequested = true;
    },
    sources: () => page?.sources ?? [],
  });
  addEventListener("hashchange", navigate);
  navigate();
}

/** @param {string} message */
function askForLogin(message) {
  const user = h("input", {autocomplete: "username", placeholder: "default"});
  const password = h("input", {type: "password", autocomplete: "current-password", required: true});
  const result = stack(message !== "" && failure(message));
  const submit = () => logIn(user.value, password.value).then(start, (error) => show(result,
    failure(isRejection(error) ? "Wrong user or password." : messageOf(error))));
  part("page").replaceChildren(form("card fields login", submit, h("h1", {}, "Log in"),
    h("label", {}, "User", user), h("label", {}, "Password", password),
    !isSecureContext &&
      note("This connection is not encrypted, so the password is sent in plaintext."),
    result, h("button", {class: "primary"}, "Log in")));
  password.focus();
}

resumeLogin().then(start, (error) => askForLogin(isRejection(error) ? "" : messageOf(error)));
