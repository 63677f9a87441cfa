// What the user may do, so that pages offer only that. The server still checks every request.
// @ts-check
import {isLoggedIn, redis, session} from "./api.js";
import {textOf} from "./resp.js";

// Each refused question would add a denial to the audit log.
let mayAsk = true;

/** Empty if the user may change the cluster. */
export function whyNotAdminister() {
  if (!isLoggedIn()) {
    return "Actions need a login, and this node has no password. Use the command line, or start " +
      "the nodes with --requirepass-file.";
  }
  return session?.role === "admin" ? "" : "Actions need the admin role.";
}

/**
 * Whether the user may run each of these commands, which change data or need the admin role. A
 * command counts as permitted if the server does not say.
 * @param {string} database @param {import("./resp.js").Argument[][]} commands
 */
export async function mayRun(database, commands) {
  if (session?.role !== "admin") return commands.map(() => false);
  const {user} = session;
  const replies = !mayAsk || commands.length === 0 ? [] : await redis(database,
    ...commands.map((command) => ["ACL", "DRYRUN", user, ...command])).catch(() => []);
  if (replies[0] instanceof Error && textOf(replies[0]).startsWith("NOPERM")) mayAsk = false;
  // A refusal is a bulk string with the reason.
  return commands.map((_, i) => !(replies[i] instanceof Uint8Array));
}
