// Logs in, and shows the page that the URL's fragment names: #PAGE or #PAGE/ARGUMENT.
// @ts-check
import {activityPage, backupsPage} from "./activity.js";
import {HttpError, isLoggedIn, logIn, messageOf, session} from "./api.js";
import {button, failure, form, h, note, show, stack} from "./dom.js";
import {health} from "./health.js";
import {keysPage} from "./keys.js";
import {keyspacesPage, replicationPage} from "./keyspaces.js";
import {nodesPage} from "./nodes.js";
import {overviewPage} from "./overview.js";
import {promptPage} from "./prompt.js";
import {shardsPage} from "./shards.js";
import {poll, startPolling} from "./state.js";

/** @type {[string, (argument: string) => import("./state.js").Page][]} */
const PAGES = [
  ["Overview", overviewPage], ["Nodes", nodesPage], ["Shards", shardsPage],
  ["Keyspaces", keyspacesPage], ["Replication", replicationPage], ["Backups", backupsPage],
  ["Activity", activityPage], ["Keys", keysPage], ["Prompt", promptPage]];

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {import("./state.js").Page | undefined} */
let page;
let isRedrawRequested = false;

function redraw() {
  isRedrawRequested = false;
  page?.update();
  const {tone, sentence} = health();
  const isElsewhere = !document.getElementById("health");
  show(part("notice"), isElsewhere && (tone === "critical" || tone === "warning") &&
    h("div", {class: `card banner ${tone}`},
      h("p", {}, sentence, " ", h("a", {href: "#overview"}, "Details"))));
}

function navigate() {
  const [name, argument = ""] = location.hash.slice(1).split("/");
  const [title, create] = PAGES.find(([each]) => each.toLowerCase() === name) ?? PAGES[0];
  document.title = `${title} · ${session?.node} · Ostraka`;
  show(part("pages"), PAGES.map(([each]) =>
    h("a", {href: `#${each.toLowerCase()}`, "aria-current": each === title && "page"}, each)));
  page = create(argument);
  part("page").replaceChildren(page.root);
  redraw();
  poll();
}

function start() {
  // Reloading forgets the password and everything that was shown.
  const logOut = () => location.reload();
  show(part("account"), isLoggedIn() ?
    [`${session?.user} (${session?.role}) on ${session?.node}`, button("Log out", logOut)] :
    `${session?.node}, no password`);
  startPolling({
    onChange: () => {
      if (!isRedrawRequested) requestAnimationFrame(redraw);
      isRedrawRequested = true;
    },
    onLoggedOut: logOut,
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

/** @param {unknown} error */
const isRejection = (error) => error instanceof HttpError && error.status === 401;

logIn().then(start, (error) => askForLogin(isRejection(error) ? "" : messageOf(error)));
