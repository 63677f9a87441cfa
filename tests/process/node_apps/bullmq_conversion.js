// Jobs are added and processed without a pause while database 0 is copied into new shards several
// times. None is lost, fails or runs twice, and no connection sees an error.
import assert from "node:assert/strict";
import {Queue, Worker} from "bullmq";
import {convert, followers, leader, numbersBelow, waitUntil} from "./cluster.js";

const KINDS = [{}, {delay: 20}, {priority: 3}];
const done = [];
const name = "{converted}";
const workers = [leader, ...followers].map((connection) => new Worker(
  name, async ({data}) => { done.push(data.number); }, {connection, concurrency: 4}));
const queue = new Queue(name, {connection: followers[0]});
for (const part of [queue, ...workers]) {
  part.on("error", assert.ifError);
}
for (const worker of workers) {
  worker.on("failed", (_, error) => assert.ifError(error));
}

let added = 0;
let isConverted = false;
async function produce() {
  for (; !isConverted; added += 1) {
    await queue.add("job", {number: added}, KINDS[added % KINDS.length]);
  }
}
const producing = produce();
for (const flags of process.env.CONVERSIONS.split(";")) {
  const before = done.length;
  await waitUntil(() => done.length >= before + 20, "jobs are processed");
  await convert(flags);
}
isConverted = true;
await producing;
await waitUntil(() => done.length >= added, "every job");
await Promise.all(workers.map((worker) => worker.close()));

assert.deepEqual(done.sort((a, b) => a - b), numbersBelow(added));
const counts = Object.entries(await queue.getJobCounts());
assert.deepEqual(counts.filter(([, count]) => count > 0), [["completed", added]]);
await queue.close();
console.log(`BullMQ: ${added} jobs done once during the conversions`);
process.exit(0);
