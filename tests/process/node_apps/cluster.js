// The cluster of node_apps_test.py, as a program sees it that was started by it.
import assert from "node:assert/strict";
import {once} from "node:events";
import {createInterface} from "node:readline";
import {setTimeout} from "node:timers/promises";

const PATIENCE_MS = 60_000;
const answers = createInterface({input: process.stdin});
answers.on("close", () => process.exit(1));  // the test has failed

export const [leader, ...followers] =
  process.argv.slice(2).map((port) => ({host: "127.0.0.1", port: Number(port)}));

async function order(what) {
  console.log(what);
  await once(answers, "line");
}

// Over when another node leads.
export const killLeader = () => order("kill");
// Over when it has caught up.
export const restartLeader = () => order("restart");

export async function waitUntil(condition, what) {
  const end = performance.now() + PATIENCE_MS;
  while (!await condition()) {
    assert.ok(performance.now() < end, `not within ${PATIENCE_MS} ms: ${what}`);
    await setTimeout(20);
  }
}

export const numbersBelow = (length) => Array.from({length}, (_, i) => i);
