// Serves web/console with the answers of a cluster of 100 nodes and 10,000 shards.
import {once} from "node:events";
import {readFile} from "node:fs/promises";
import {createServer} from "node:http";

const TYPES = {js: "text/javascript", css: "text/css", svg: "image/svg+xml", html: "text/html"};

// A daily cycle. The sample of six hours ago is missing, and only one node has the newest.
function history(step, length) {
  const end = Date.UTC(2026, 2, 1, 14, 30);
  const samples = Array.from({length}, (_, i) => {
    const load = 1 + Math.sin(2 * Math.PI * i / length) / 2;
    const keyspaces = Object.fromEntries([0, 1, 2, 3, 4, 5, 6].map((k) =>
      [`keyspace${k}`, 3000 * (k + 1) * load]));
    return {at_ms: end - (length - 1 - i) * step, nodes: i === length - 1 ? 1 : 99, keyspaces,
      commands: 84_000 * load, errors: i % 40 === 0 ? 13 : 0, throttled: 0, hits: 900 * load,
      misses: 100, connections: 730, evictions: 0.3 * load, received_bytes: 7e6 * load,
      sent_bytes: 2e7 * load, disk_bytes: 7e12, p50_ms: 0.4, p99_ms: 2.2 * load};
  });
  return {step_ms: step, samples: samples.toSpliced(length - 37, 1), missing_nodes: ["n42"]};
}

function health(markup) {
  const finding = (kind, severity, subject, summary) => ({kind, severity, subject, summary,
    impact: "Some requests fail.", advice: "Restart the node.", command: "ostraka status"});
  const summary = "Keyspace keyspace3 has 1 shard without a leader.";
  return {status: "critical", summary, nodes: [], findings: [
    finding("keyspace_unavailable", "critical", "keyspace3", summary),
    ...Array.from({length: 20}, (_, i) => finding("disk_slow", "warning", `n${i + 1}`, markup))]};
}

function answers(markup) {
  const nameOf = (i) => `n${i % 100 + 1}`;
  const nodes = Array.from({length: 100}, (_, i) => ({
    name: nameOf(i), labels: {zone: `zone-${i % 15}`, rack: markup}, draining: i === 8,
    copies: 300, leads: 100, reads: 900 + 37 * i, writes: 400, processor_percent: 20 + i % 50,
    memory_bytes: 3e9, disk_used_bytes: 7e10}));
  const shards = Array.from({length: 10_000}, (_, i) => ({
    id: i + 2, keyspace: `keyspace${Math.floor(i / 2500)}`, range: `[key${i}, key${i + 1})`,
    leader: i === 7777 ? null : nameOf(i), copies: [i, i + 1, i + 2].map(nameOf),
    operations: (i * i) % 97, bytes: 2e8, hot_key: i === 4242 ? markup : null,
    doing: i % 1000 === 5 ? "copied to n50" : ""}));
  const promises = {write: "w", read: "r", loss: "l", outage: "o"};
  return {
    "/admin/console/session": {node: "n1", user: "default", role: "admin"},
    "/status": {leader: "n1", engine: "raft", cluster_version: 5, nodes: nodes.map(({name}, i) => ({
      name, reachable: i !== 41, voter: i < 5, version: "1", uptime_seconds: 9e5,
      disk_free_bytes: 4e11, redis: `${name}:6379`, peer: `${name}:7379`,
      http: `${i === 2 ? "0.0.0.0" : name}:8379`,
      ...i === 3 && {change_streams: 2, changes_keyspace: "keyspace1", changes_lag_ms: 1500}}))},
    "/admin/nodes": {nodes, copying: 10},
    "/admin/health": health(markup),
    "/admin/usage": {keyspaces: [], missing_nodes: []},
    "/admin/history/10m": history(5000, 120),
    "/admin/history/24h": history(600_000, 144),
    "/admin/console/directory": {nodes, limits: [], keyspaces: [0, 1, 2, 3].map((i) => ({
      name: `keyspace${i}`, database: 16 + i, partition: "range", replicas: 3, shards: 2500,
      led: 2500, bytes: 5e11, promises}))},
    "/admin/shards": {shards},
    "/admin/events": {events: [{time_ms: 0, kind: "node", text: markup, warning: true}]},
    "/admin/standby": {role: "primary", paired: true, state: "replicating", peer: ["b1:6379"],
      mode: "async", lag_ms: 84, error: null},
    "/admin/sites": {keyspaces: [{name: "carts", links: [
      {site: "west", state: "following", lag_ms: 230, conflicts: 3, error: null}]}]},
  };
}

export async function serveMock(markup) {
  const bodies = answers(markup);
  let thawed = Promise.resolve();
  const server = createServer(async ({url}, response) => {
    await thawed;
    if (url in bodies) return response.end(JSON.stringify(bodies[url]));
    const name = url === "/" ? "index.html" : /^\/console\/(\w+\.\w+)$/.exec(url)?.[1];
    if (!name) return response.writeHead(404).end();
    const text = await readFile(new URL(`../../web/console/${name}`, import.meta.url));
    response.writeHead(200, {"content-type": TYPES[name.split(".")[1]]}).end(text);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  // Holds all requests, until the returned function is called.
  function freeze() {
    let thaw;
    thawed = new Promise((resolve) => thaw = resolve);
    return thaw;
  }
  return {url: `http://127.0.0.1:${server.address().port}/`, freeze, end: () => {
    server.close();
    server.closeAllConnections();
  }};
}
