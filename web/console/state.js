// Polls the node and holds what it has answered. Each source is polled on its own, so that one
// that waits for a quorum delays no other. docs/reference/http-api.md describes the fields.
// @ts-check
import {isRejection, json, logOut, messageOf, silentSince} from "./api.js";
import {sum} from "./format.js";

/**
 * @typedef {{name: string, reachable: boolean, voter: boolean, role?: string, lag?: number,
 *   disk?: string, clock?: string, peer?: string, version?: string, redis?: string,
 *   redis_tls?: string, http?: string, http_tls?: string, uptime_seconds?: number,
 *   disk_free_bytes?: number}} Member
 * @typedef {{name: string, labels: Record<string, string>, draining: boolean, copies?: number,
 *   leads?: number, reads?: number, writes?: number, processor_percent?: number,
 *   memory_bytes?: number, disk_used_bytes?: number, irreplaceable?: number}} Placement
 * @typedef {{id: number, keyspace: string, range: string, leader: string | null, copies: string[],
 *   operations: number | null, bytes: number | null, hot_key?: string | null, doing?: string,
 *   failure?: string}} Shard
 * @typedef {{name: string, database: number, partition: string, replication?: string,
 *   replicas?: number, shards: number, led?: number, bytes?: number, api?: string, mode?: string,
 *   promises?: Record<string, string>, priority?: string, max_ops?: number, max_size?: number,
 *   max_bandwidth?: number, max_connections?: number,
 *   move?: {step: string, keys: number, target?: string, target_id?: number,
 *     target_bytes?: number}}} Keyspace
 * @typedef {{database: number, maxmemory: number, maxmemory_policy: string}} SizeLimit
 * @typedef {{site: string, state: string, lag_ms: number | null, conflicts: number | null,
 *   error: string | null}} Link
 * @typedef {{point: number, time_ms?: number, stands_on?: number | null, bytes?: number,
 *   trouble: string | null}} RestorePoint
 * @typedef {{changes_keyspace?: string, changes_lag_ms?: number, change_streams?: number}} Streams
 * @typedef {{kind: string, severity: "info" | "warning" | "critical", subject: string,
 *   summary: string, impact: string, advice: string, command: string}} Finding
 * @typedef {{name: string, reachable: boolean, silent_ms: number,
 *   round_trips_ms: Record<string, number | null>}} Contact
 * @typedef {{commands: number, errors: number, throttled: number, hits: number, misses: number,
 *   connections: number, received_bytes: number, sent_bytes: number, cpu_percent: number,
 *   p50_ms: number, p99_ms: number}} Rates
 * @typedef {Rates & {name: string, error_codes: Record<string, number>}} Usage
 * @typedef {Rates & {at_ms: number, nodes: number, evictions: number, disk_bytes: number,
 *   keyspaces: Record<string, number>}} Sample
 * @typedef {{step_ms: number, samples: Sample[], missing_nodes: string[]}} History
 * @typedef {{command: string, keyspace: string, count: number, total_ms: number, max_ms: number,
 *   last_at_ms: number, nodes: string[]}} SlowGroup
 */
/**
 * @typedef {object} Answers
 * @property {{leader: string | null, engine: string, cluster_version: number,
 *   nodes: (Member & Streams)[], last_backup?: {time_ms: number},
 *   standby?: {role: string}}} [status]
 * @property {{status: "healthy" | "warning" | "critical", summary: string, findings: Finding[],
 *   nodes: Contact[]}} [health]
 * @property {{keyspaces: Usage[], missing_nodes: string[]}} [usage]
 * @property {{commands: SlowGroup[], missing_nodes: string[]}} [slow]
 * @property {{nodes: Placement[], copying: number}} [placement]
 * @property {{keyspaces: Keyspace[], nodes: Placement[], limits: SizeLimit[]}} [directory]
 * @property {{shards: Shard[], total?: number, reason?: string}} [shards] `total` and `reason`:
 *   the list is the node's own copy, and why.
 * @property {{"encryption-key-file"?: string}} [flags]
 * @property {{events: {time_ms: number, kind: string, text: string, warning: boolean}[]}} [events]
 * @property {{role: string, paired: boolean, state: string, peer: string[], mode: string,
 *   lag_ms: number | null, error: string | null}} [standby]
 * @property {{keyspaces: {name: string, links: Link[]}[]}} [sites]
 * @property {{directory: string | null, state?: string, started_ms?: number, output?: string,
 *   every_ms?: number, points?: RestorePoint[], list_error?: string}} [backups]
 */
/**
 * @typedef {"10m" | "1h" | "24h"} Span
 * @typedef {Answers & Partial<Record<Span, History>>} Data A source is absent until it answers, and
 *   again when it fails. While the node is silent, its last answers stay.
 * @typedef {keyof Data} Source
 * @typedef {{root: HTMLElement, update: () => void, sources?: Source[]}} Page
 */

const POLL_MS = 2000;
const UNSHARDED_DATABASES = 16;
/** @type {Source[]} */
const ON_EVERY_PAGE = ["status", "health", "directory"];
/** @type {Source[]} */
const NEED_LEADER = ["placement", "standby", "sites"];
/** Every node contributes to these. @type {Source[]} */
const FROM_ALL_NODES = ["status", "health", "usage", "slow"];
/** @type {Partial<Record<Source, number>>} */
const HISTORY_POLL_MS = {"10m": 5000, "1h": 15_000, "24h": 60_000};

/** @type {Data} */
export const data = {};
/** @type {Partial<Record<Source, string>>} */
export const errors = {};

/** @param {string} reason */
const localShards = async (reason) => ({...await json("admin/console/shards"), reason});

/** @type {Record<Source, () => Promise<any>>} */
const LOADERS = {
  status: () => json("status"),
  health: () => json("admin/health"),
  usage: () => json("admin/usage"),
  slow: () => json("admin/slow"),
  "10m": () => json("admin/history/10m"),
  "1h": () => json("admin/history/1h"),
  "24h": () => json("admin/history/24h"),
  placement: () => json("admin/nodes"),
  directory: () => json("admin/console/directory"),
  standby: () => json("admin/standby"),
  sites: () => json("admin/sites"),
  events: () => json("admin/events"),
  backups: () => json("admin/backups"),
  flags: () => json("admin/flags"),
  shards: () => data.status?.leader === null ? localShards("the cluster has no leader") :
    json("admin/shards").catch((error) => localShards(messageOf(error))),
};

/** When each source is due; Infinity while a request runs. @type {Map<Source, number>} */
const due = new Map();
let watcher = {onChange: () => {}, sources: () => ON_EVERY_PAGE};
let wasSilent = false;

/**
 * Large clusters are polled less often, because an answer costs them more.
 * @param {Source} source
 */
function intervalOf(source) {
  const nodes = data.status?.nodes.length ?? 0;
  const history = HISTORY_POLL_MS[source];
  if (history && data[source]) return history + 300 * nodes;
  if (FROM_ALL_NODES.includes(source)) return POLL_MS + 30 * nodes;
  if (source === "events" || source === "backups") return POLL_MS;
  return POLL_MS + sum(data.directory?.keyspaces ?? [], (keyspace) => keyspace.shards);
}

/** @param {Source} source */
async function load(source) {
  due.set(source, Infinity);
  try {
    if (NEED_LEADER.includes(source) && data.status?.leader === null) {
      throw new Error("Not available while the cluster has no leader.");
    }
    data[source] = await LOADERS[source]();
    delete errors[source];
  } catch (error) {
    if (isRejection(error)) logOut();
    if (silentSince() === null) delete data[source];
    errors[source] = messageOf(error);
  }
  due.set(source, Date.now() + intervalOf(source));
  watcher.onChange();
}

/** @param {boolean} isForced Also loads the sources that are not due. */
export function poll(isForced = false) {
  if (document.hidden) return;
  if (wasSilent !== (silentSince() !== null)) {
    wasSilent = !wasSilent;
    watcher.onChange();
  }
  for (const source of new Set([...ON_EVERY_PAGE, ...watcher.sources()])) {
    const at = due.get(source) ?? 0;
    if (at <= Date.now() || (isForced && at !== Infinity)) void load(source);
  }
}

/** @param {typeof watcher} given */
export function startPolling(given) {
  watcher = given;
  setInterval(poll, 250);
}

/** What to show in place of an absent source. @param {Source} source */
export const absence = (source) => errors[source] ?? "Loading…";

/** A standby, and a fenced former primary, refuse writes and new keyspaces. */
export const isPrimary = () => (data.status?.standby?.role ?? "primary") === "primary";

/** Each member with its placement, or with what the local directory says about it. */
export function members() {
  const placed = new Map((data.placement ?? data.directory)?.nodes.map((n) => [n.name, n]));
  return (data.status?.nodes ?? []).map((member) => {
    /** @type {Placement} */
    const placement = placed.get(member.name) ?? {name: member.name, labels: {}, draining: false};
    return {...placement, ...member};
  });
}

/**
 * All keyspaces. The directory has no record of the databases that are in the meta shard.
 * @returns {Keyspace[]}
 */
export function keyspaces() {
  const recorded = data.directory?.keyspaces ?? [];
  const taken = new Set(recorded.map(({database}) => database));
  return [...recorded, ...Array.from({length: UNSHARDED_DATABASES}, (_, database) =>
    ({name: String(database), database, partition: "whole", shards: 0}))
    .filter(({database}) => !taken.has(database))];
}

/** Null unless every shard reports its size. @param {Keyspace | undefined} keyspace */
export const sizeOf = (keyspace) =>
  keyspace?.shards && keyspace.led === keyspace.shards ? keyspace.bytes ?? null : null;

/**
 * The server calls the other shards of a converted keyspace NAME~ID. No other name has a ~.
 * @param {string} text
 */
export const withoutInternalNames = (text) => text.replace(/^(Keyspace )?([\w.-]+)~(\d+)\b/,
  (_, before = "", name, id) => `${before}${name} (${data.directory?.keyspaces
    .some(({move}) => move?.target_id === Number(id)) ? "new" : "former"} shards)`);

/** The server calls databases 0 to 15 by their number. @param {string} name */
export const keyspaceTitle = (name) =>
  /^(\d|1[0-5])$/.test(name) ? `database ${name}` : withoutInternalNames(name);
