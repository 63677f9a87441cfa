// Polls the node and holds what it has answered. Each source is polled on its own, so that one
// that waits for a quorum delays no other. docs/reference/http-api.md describes the fields.
// @ts-check
import {HttpError, json, messageOf, request} from "./api.js";
import {sum} from "./format.js";
import {parseMetrics, percentile} from "./metrics.js";

/**
 * @typedef {{name: string, reachable: boolean, voter: boolean, disk?: string, clock?: string,
 *   consistency?: string, consistency_detail?: string, version?: string, redis?: string,
 *   redis_tls?: string, http?: string, uptime_seconds?: number, disk_free_bytes?: number}} Member
 * @typedef {{name: string, labels: Record<string, string>, draining: boolean, copies?: number,
 *   leads?: number, reads?: number, writes?: number, processor_percent?: number,
 *   memory_bytes?: number, disk_used_bytes?: number, irreplaceable?: number}} Placement
 * @typedef {{id: number, keyspace: string, range: string, leader: string | null, copies: string[],
 *   operations: number | null, bytes: number | null, hot_key?: string | null, doing?: string,
 *   failure?: string}} Shard
 * @typedef {{name: string, database: number, partition: string, replication: string,
 *   replicas: number, shards: number, led: number, bytes: number, operations: number, api?: string,
 *   mode?: string, promises: Record<string, string>,
 *   move?: {to: string, step: string, keys: number}}} Keyspace
 * @typedef {{database: number, maxmemory: number, maxmemory_policy: string}} SizeLimit
 * @typedef {{site: string, state: string, lag_ms: number | null, conflicts: number | null,
 *   error: string | null}} Link
 * @typedef {{point: number, time_ms?: number, stands_on?: number | null, bytes?: number,
 *   trouble: string | null}} RestorePoint
 * @typedef {{changes_keyspace?: string, changes_lag_ms?: number, change_streams?: number}} Streams
 */
/**
 * @typedef {object} Data A source is absent until it answers, and again when it fails.
 * @property {{leader: string | null, engine: string, cluster_version: number,
 *   nodes: (Member & Streams)[], waiting_for?: string, warnings?: string[],
 *   unfinished_restore?: boolean}} [status]
 * @property {{nodes: Placement[], without_leader: number, under_replicated: number,
 *   short_of_backups: number, copying: number, shortcomings: string[]}} [placement]
 * @property {{keyspaces: Keyspace[], nodes: Placement[], limits: SizeLimit[]}} [directory]
 * @property {{shards: Shard[], total?: number, reason?: string}} [shards] `total` and `reason`:
 *   the list is the node's own copy, and why.
 * @property {{"encryption-key-file"?: string}} [flags]
 * @property {{events: {time_ms: number, kind: string, text: string, warning: boolean}[]}} [events]
 * @property {{role: string, paired: boolean, state: string, peer: string[], mode: string,
 *   lag_ms: number | null, error: string | null}} [standby]
 * @property {{keyspaces: {name: string, links: Link[]}[]}} [sites]
 * @property {{directory: string | null, state?: string, started_ms?: number, output?: string,
 *   points?: RestorePoint[], list_error?: string}} [backups]
 * @property {import("./metrics.js").Reading} [metrics]
 */
/** @typedef {keyof Data} Source */
/** @typedef {{at: number, values: (number | null)[]}} Sample */
/** @typedef {{root: HTMLElement, update: () => void, sources?: Source[]}} Page */

export const HISTORY_MS = 10 * 60_000;
const POLL_MS = 2000;
/**
 * The sources of the health summary and the charts, which are polled on every page.
 * @type {Source[]}
 */
const ALWAYS = ["status", "metrics", "placement", "directory", "standby", "sites"];
/** @type {Source[]} */
const NEED_LEADER = ["placement", "standby", "sites"];

/** @type {Data} */
export const data = {};
/** @type {Partial<Record<Source, string>>} */
export const errors = {};
/** @type {Record<"throughput" | "local" | "latency" | "disk", Sample[]>} */
export const history = {throughput: [], local: [], latency: [], disk: []};

/** @param {string} reason */
const localShards = async (reason) => ({...await json("admin/console/shards"), reason});

/** @type {Record<Source, () => Promise<any>>} */
const LOADERS = {
  status: () => json("status"),
  metrics: async () => parseMetrics(await (await request("metrics")).text()),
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
let watcher = {onChange: () => {}, onLoggedOut: () => {}, sources: () => ALWAYS};

/** @param {Sample[]} samples @param {(number | null)[]} values */
function record(samples, values) {
  samples.push({at: Date.now(), values});
  while (samples[0].at < Date.now() - HISTORY_MS) samples.shift();
}

/** @param {Source} source @param {import("./metrics.js").Reading | undefined} before */
function extendHistory(source, before) {
  const {placement, metrics} = data;
  if (source === "placement" && placement) {
    const {nodes} = placement;
    record(history.throughput, [sum(nodes, (n) => n.reads), sum(nodes, (n) => n.writes)]);
    record(history.disk, [sum(nodes, (n) => n.disk_used_bytes)]);
  }
  if (source === "metrics" && metrics && before && metrics.uptime > before.uptime) {
    const seconds = metrics.uptime - before.uptime;
    record(history.local,
      [(metrics.reads - before.reads) / seconds, (metrics.writes - before.writes) / seconds]);
    record(history.latency, [percentile(before, metrics, 0.5), percentile(before, metrics, 0.99)]);
  }
}

/**
 * Large clusters are polled less often, because an answer costs them more.
 * @param {Source} source
 */
function intervalOf(source) {
  if (source === "status") return POLL_MS + 30 * (data.status?.nodes.length ?? 0);
  if (source === "metrics" || source === "events" || source === "backups") return POLL_MS;
  return POLL_MS + sum(data.directory?.keyspaces ?? [], (keyspace) => keyspace.shards);
}

/** @param {Source} source */
async function load(source) {
  due.set(source, Infinity);
  const before = data.metrics;
  try {
    if (NEED_LEADER.includes(source) && data.status?.leader === null) {
      throw new Error("Not available while the cluster has no leader.");
    }
    data[source] = await LOADERS[source]();
    delete errors[source];
    extendHistory(source, before);
  } catch (error) {
    if (error instanceof HttpError && error.status === 401) watcher.onLoggedOut();
    delete data[source];
    errors[source] = messageOf(error);
  }
  due.set(source, Date.now() + intervalOf(source));
  watcher.onChange();
}

/** @param {boolean} isForced Also loads the sources that are not due. */
export function poll(isForced = false) {
  if (document.hidden) return;
  for (const source of new Set([...ALWAYS, ...watcher.sources()])) {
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

/** Each member with its placement, or with what the local directory says about it. */
export function members() {
  const placed = new Map((data.placement ?? data.directory)?.nodes.map((n) => [n.name, n]));
  return (data.status?.nodes ?? []).map((member) => {
    /** @type {Placement} */
    const placement = placed.get(member.name) ?? {name: member.name, labels: {}, draining: false};
    return {...placement, ...member};
  });
}
