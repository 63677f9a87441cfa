// Runs the ioredis cluster client against the --redis-cluster address: cluster.js PORT. Prints
// "ready" after reading back its first writes, keeps writing until a line arrives on stdin, and
// reads everything back. Exits with an error on any mismatch.
"use strict";
const assert = require("node:assert/strict");
const readline = require("node:readline");
const {Cluster} = require("ioredis");

const KEYS = 400;
const names = Array.from({length: KEYS}, (_, i) => `io:${i}`);

async function checkCommands(client) {
  await Promise.all(names.map((name, i) => client.set(name, i)));
  const values = await Promise.all(names.map((name) => client.get(name)));
  assert.deepEqual(values, names.map((_, i) => String(i)));
  await client.mset("{cart}:a", 1, "{cart}:b", 2);
  assert.deepEqual(await client.mget("{cart}:a", "{cart}:b"), ["1", "2"]);
  await assert.rejects(client.mset(names[0], 1, names[1], 2), /CROSSSLOT/);
  assert.deepEqual(await client.multi().incr("{cart}:a").incr("{cart}:b").exec(),
    [[null, 2], [null, 3]]);
  const pipeline = client.pipeline();
  ["a", "b"].forEach((name) => pipeline.get(`{cart}:${name}`));
  assert.deepEqual(await pipeline.exec(), [[null, "2"], [null, "3"]]);
}

// An interrupted SET may have been applied, but repeating it is harmless.
async function setSurely(client, name, value) {
  for (;;) {
    try {
      return await client.set(name, value);
    } catch (error) {
      console.error(`again: ${error.message}`);
    }
  }
}

async function main() {
  const client = new Cluster([{host: "127.0.0.1", port: Number(process.argv[2])}]);
  client.on("error", (error) => console.error(error.message));
  await checkCommands(client);
  let told = false;
  const input = readline.createInterface({input: process.stdin});
  input.once("line", () => {
    told = true;
  });
  console.log("ready");
  let round = 0;
  do {
    round += 1;
    await Promise.all(names.map((name) => setSurely(client, name, round)));
  } while (!told);
  const values = await Promise.all(names.map((name) => client.get(name)));
  assert.deepEqual(new Set(values), new Set([String(round)]));
  console.log(`${round} rounds, nodes ${client.nodes("master").length}`);
  input.close();
  client.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
