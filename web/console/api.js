// Requests to the node that served the page, and the login, which lasts as long as the tab.
// @ts-check
import {shell} from "./format.js";
import {decode, encode} from "./resp.js";

/** @typedef {{node: string, user: string, role: "admin" | "viewer"}} Session */

// Longer than the node's own time limits, whose errors say more.
const TIMEOUT_MS = 20_000;

// Every page polls sources that the node answers without waiting for another node.
const SILENCE_MS = 4000;

// A proxy may serve several clusters on one origin.
const LOGIN_ITEM = `login ${location.pathname}`;
const DATABASE_ITEM = `database ${location.pathname}`;

let authorization = "";
/** @type {Session | null} */
export let session = null;

const contact = {answeredAt: 0, pending: 0, waitsSince: 0, hasFailed: false};

/** The time of the node's last answer if it has stopped answering, and otherwise null. */
export function silentSince() {
  const {answeredAt, pending, waitsSince, hasFailed} = contact;
  return hasFailed || (pending > 0 && Date.now() - waitsSince > SILENCE_MS) ? answeredAt : null;
}

class HttpError extends Error {
  /** @param {number} status 0 if there was no response. @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** @param {unknown} error */
export const messageOf = (error) => error instanceof Error ? error.message : String(error);

/** @param {unknown} error */
export const isRejection = (error) => error instanceof HttpError && error.status === 401;

/** @param {string} path Relative, so that a proxy may add a prefix. @param {BodyInit} [body] */
async function request(path, body) {
  let response;
  if (contact.pending++ === 0) contact.waitsSince = Date.now();
  const sentAt = Date.now();
  try {
    response = await fetch(path, {
      method: body === undefined ? "GET" : "POST",
      body,
      headers: authorization ? {authorization} : {},
      cache: "no-store",
      // Also keeps the browser from opening its own login dialog.
      credentials: "omit",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
  } catch {
    contact.hasFailed ||= contact.answeredAt <= sentAt;
    throw new HttpError(0, `${location.host} does not answer.` +
      (body === undefined ? "" : " The request may have taken effect."));
  } finally {
    contact.pending--;
  }
  contact.answeredAt = contact.waitsSince = Date.now();
  contact.hasFailed = false;
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  throw new HttpError(response.status, problem.text ?? `HTTP status ${response.status}`);
}

/** @param {string} path @param {object} [body] @returns {Promise<any>} */
export async function json(path, body) {
  return (await request(path, body && JSON.stringify(body))).json();
}

/** @param {string} database @param {...import("./resp.js").Argument[]} commands */
export async function redis(database, ...commands) {
  const path = `console/command?db=${encodeURIComponent(database)}`;
  return decode(new Uint8Array(await (await request(path, encode(commands))).arrayBuffer()));
}

/** A header value is a string of bytes. @param {string} text */
const utf8 = (text) => String.fromCharCode(...new TextEncoder().encode(text));

/** @template T @param {(storage: Storage) => T} use */
function withStorage(use) {
  try {
    return use(sessionStorage);
  } catch {
    return null;  // the browser blocks storage, so the login ends with the page
  }
}

/** @param {string} header */
async function openSession(header) {
  authorization = header;
  try {
    session = await json("admin/console/session");
  } catch (error) {
    authorization = "";
    throw error;
  }
}

/** @param {string} user @param {string} password */
export async function logIn(user, password) {
  await openSession(user ? `Basic ${btoa(utf8(`${user}:${password}`))}` :
    `Bearer ${utf8(password)}`);
  withStorage((storage) => storage.setItem(LOGIN_ITEM, authorization));
  // The audit log records this request as the login.
  void request("admin/whoami").catch(() => {});
}

/** Succeeds after a reload, and on a node that has no password. */
export async function resumeLogin() {
  try {
    await openSession(withStorage((storage) => storage.getItem(LOGIN_ITEM)) ?? "");
  } catch (error) {
    if (isRejection(error)) withStorage((storage) => storage.removeItem(LOGIN_ITEM));
    throw error;
  }
}

/** Reloading also forgets everything that was shown. */
export function logOut() {
  withStorage((storage) => [LOGIN_ITEM, DATABASE_ITEM].map((item) => storage.removeItem(item)));
  location.reload();
}

/** The prompt's database, which a reload must not change. */
export const promptDatabase = {
  get: () => withStorage((storage) => storage.getItem(DATABASE_ITEM)) ?? "0",
  /** @param {string} number */
  set: (number) => withStorage((storage) => storage.setItem(DATABASE_ITEM, number)),
};

export const isLoggedIn = () => authorization !== "";

/** The CLI command for this node. @param {...string} words */
export function cli(...words) {
  const endpoint = location.protocol === "https:" ? location.origin : location.host;
  return shell(["ostraka", ...words, "--endpoint", endpoint]);
}
