// Runs ioredis with Sentinel: sentinel.js [--check-roles] PASSWORD PORT... For each line on stdin,
// it writes that key, reads it at a replica, and prints the port of the node that took the write.
"use strict";
const assert = require("node:assert/strict");
const readline = require("node:readline");
const Redis = require("ioredis");

async function main() {
  const checksRoles = process.argv[2] === "--check-roles";
  const [password, ...ports] = process.argv.slice(checksRoles ? 3 : 2);
  const options = {
    name: "mymaster",
    sentinels: ports.map((port) => ({host: "127.0.0.1", port: Number(port)})),
    password,
    sentinelPassword: password,
    maxRetriesPerRequest: null,
  };
  // ioredis discovers the other sentinels only while it looks up the master. A replica's client
  // needs the whole list, or it could never reconnect after its one sentinel was killed.
  const sentinels = checksRoles ? [...options.sentinels] : options.sentinels.slice(0, 1);
  const master = new Redis({...options, sentinels, failoverDetector: true});
  const replica = new Redis({...options, role: "slave", enableReadyCheck: checksRoles});
  for (const client of [master, replica]) {
    client.on("error", () => {});  // a broken connection; the client reconnects
  }
  // If +switch-master arrives while ioredis 5 is looking up the master, it stops reconnecting.
  master.on("end", () => master.connect().catch(() => {}));
  for await (const key of readline.createInterface({input: process.stdin})) {
    try {
      await master.set(key, "ioredis");
      assert.equal(await replica.get(key), "ioredis");
      console.log((await master.info("server")).match(/tcp_port:(\d+)/)[1]);
    } catch (error) {
      if (error instanceof assert.AssertionError) {
        throw error;
      }
      console.log(error.message);
    }
  }
  process.exit(0);
}

main();
