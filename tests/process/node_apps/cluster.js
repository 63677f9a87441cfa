// Lets a program started by node_apps_test.py control that test's cluster.
import assert from "node:assert/strict";
import {once} from "node:events";
import {connect, createServer} from "node:net";
import {createInterface} from "node:readline";
import {setTimeout} from "node:timers/promises";

const PATIENCE_MS = 120_000;
const answers = createInterface({input: process.stdin});
answers.on("close", () => process.exit(1));  // the test has failed

export const [leader, ...followers] =
  process.argv.slice(2).map((port) => ({host: "127.0.0.1", port: Number(port)}));

async function order(what) {
  console.log(what);
  await once(answers, "line");
}

// Resolves when another node leads.
export const killLeader = () => order("kill");
// Resolves when the node has caught up.
export const restartLeader = () => order("restart");
// Resolves when `keyspace alter 0` with these flags has finished.
export const convert = (flags) => order(flags);

// A minimal load balancer: each connection goes to the first of these nodes that accepts it, and
// breaks when that node fails. `reached` holds the nodes that have accepted a connection.
export async function balancer(nodes) {
  const reached = new Set();
  const server = createServer({noDelay: true}, async (client) => {
    client.on("error", () => {});  // "close" follows
    for (const node of nodes) {
      const onward = connect({...node, noDelay: true});
      if (await once(onward, "connect").catch(() => false)) {
        reached.add(node);
        onward.on("error", () => {}).on("close", () => client.destroy());
        client.on("close", () => onward.destroy()).pipe(onward).pipe(client);
        return;
      }
    }
    client.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {connection: {host: "127.0.0.1", port: server.address().port}, reached};
}

export async function waitUntil(condition, what) {
  const end = performance.now() + PATIENCE_MS;
  while (!await condition()) {
    assert.ok(performance.now() < end, `not within ${PATIENCE_MS} ms: ${what}`);
    await setTimeout(20);
  }
}

export const numbersBelow = (length) => Array.from({length}, (_, i) => i);
