// A Socket.IO server and client at each node. While the leader is killed, broadcasts reach the
// clients at most once and in order. The killed node may have accepted messages that nobody got, so
// the other nodes disconnect their subscribers, and a client misses broadcasts only then.
import assert from "node:assert/strict";
import {once} from "node:events";
import {createServer} from "node:http";
import {createAdapter} from "@socket.io/redis-adapter";
import {Redis} from "ioredis";
import {Server} from "socket.io";
import {io as connect} from "socket.io-client";
import {followers, killLeader, leader, numbersBelow, restartLeader, waitUntil} from "./cluster.js";

const BURST = 100;

async function serve(node) {
  const [publisher, subscriber] = [new Redis(node), new Redis(node)];
  publisher.on("error", node === leader ? () => {} : assert.ifError);
  subscriber.on("error", () => {});
  const connections = {ready: 0};
  subscriber.on("ready", () => ++connections.ready);
  const http = createServer().listen(0, "127.0.0.1");
  const server = new Server(http, {adapter: createAdapter(publisher, subscriber)});
  server.on("connection", (socket) => socket.join("room"));
  await once(http, "listening");
  const heard = [];
  const client = connect(`http://127.0.0.1:${http.address().port}`);
  client.on("number", (number) => heard.push(number));
  await once(client, "connect");
  return {server, subscriber, heard, connections};
}

const all = await Promise.all([...followers, leader].map(serve));
const staying = all.slice(0, 2);
let sent = 0;

function broadcast(count) {
  for (let i = 0; i < count; ++i) {
    all[0].server.to("room").emit("number", sent++);
  }
}

// The adapter asks the database how many servers listen, and waits for a reply from each.
async function checkTogether(sites) {
  for (const {subscriber} of sites) {
    await subscriber.ping();  // ordered after its subscriptions
  }
  for (const {server} of sites) {
    await waitUntil(async () => await server.of("/").adapter.serverCount() === sites.length,
      `${sites.length} servers are counted`);
    assert.equal((await server.in("room").fetchSockets()).length, sites.length);
  }
  broadcast(BURST);
  for (const {heard} of sites) {
    await waitUntil(() => heard.includes(sent - 1), "the last broadcast arrives");
    assert.deepEqual(heard.slice(-BURST), numbersBelow(sent).slice(-BURST));
  }
}

async function broadcastDuring(event) {
  const timer = setInterval(broadcast, 2, 1);
  await event;
  clearInterval(timer);
}

await checkTogether(all);
await broadcastDuring(killLeader());
await waitUntil(() => staying.every(({connections}) => connections.ready > 1),
  "the subscribers have reconnected");
await checkTogether(staying);
await broadcastDuring(restartLeader());
await checkTogether(all);

for (const {heard, connections} of all) {
  const steps = heard.map((number, i) => number - (heard[i - 1] ?? -1));
  assert.ok(steps.every((step) => step > 0));
  assert.ok(steps.filter((step) => step > 1).length < connections.ready);
}
console.log(`Socket.IO: ${sent} broadcasts in order, ${all[2].heard.length} at the killed node`);
process.exit(0);
