// Logs in, and shows the page that the URL's fragment names: #PAGE, or #PAGE/ARGUMENT/….
// @ts-check
import {activityPage} from "./activity.js";
import {isLoggedIn, isRejection, logIn, logOut, messageOf, resumeLogin, session} from "./api.js";
import {backupsPage} from "./backups.js";
import {button, failure, form, h, note, show, stack} from "./dom.js";
import {verdict} from "./findings.js";
import {keysPage} from "./keys.js";
import {keyspacePage, keyspacesPage} from "./keyspaces.js";
import {nodePage} from "./node_details.js";
import {nodesPage} from "./nodes.js";
import {overviewPage} from "./overview.js";
import {promptPage} from "./prompt.js";
import {replicationPage} from "./replication.js";
import {shardsPage} from "./shards.js";
import {poll, startPolling} from "./state.js";

/** @type {[string, (...parts: string[]) => import("./state.js").Page][]} */
const PAGES = [
  ["Overview", overviewPage],
  ["Nodes", (name) => name ? nodePage(name) : nodesPage()],
  ["Shards", shardsPage],
  ["Keyspaces", (name, span) => name ? keyspacePage(name, span) : keyspacesPage()],
  ["Replication", replicationPage], ["Backups", backupsPage], ["Activity", activityPage],
  ["Keys", keysPage], ["Prompt", promptPage]];

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {import("./state.js").Page | undefined} */
let page;
let isRedrawRequested = false;

function redraw() {
  isRedrawRequested = false;
  page?.update();
  const {tone, sentence} = verdict();
  const isElsewhere = !document.getElementById("health");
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
  const [name, first = "", second = ""] = fragmentParts();
  const [title, create] = PAGES.find(([each]) => each.toLowerCase() === name) ?? PAGES[0];
  document.title = `${title} · ${session?.node} · Ostraka`;
  show(part("pages"), PAGES.map(([each]) =>
    h("a", {href: `#${each.toLowerCase()}`, "aria-current": each === title && "page"}, each)));
  page = create(first, second);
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
