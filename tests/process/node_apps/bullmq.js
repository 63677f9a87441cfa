// Plain, delayed and prioritised jobs each run once and report their results, while the leader is
// killed. One producer is connected to the leader and resends unanswered requests; BullMQ
// deduplicates by job ID. One of three workers is connected to it too, and finishes its current job
// through another node. That worker is not fetching at the kill: a job sent to a broken connection
// is redelivered only after a minute and may run twice.
import assert from "node:assert/strict";
import {FlowProducer, Queue, QueueEvents, Worker} from "bullmq";
import {
  balancer, followers, killLeader, leader, numbersBelow, restartLeader, waitUntil,
} from "./cluster.js";

const JOBS = 300;
const KINDS = [{}, {delay: 50}, {priority: 3}];
const done = [];
const told = [];

const front = await balancer([leader, ...followers]);
let jobsOfMoving = 0;

async function square({data: {number}}) {
  if (done.push(number) > JOBS / 3) {
    await waitUntil(() => jobsOfMoving > 1, "the worker that has lost its node goes on");
  }
  return number * number;
}

async function squareAndMove({data: {number}}) {
  done.push(number);
  jobsOfMoving += 1;
  if (jobsOfMoving === 1) {
    await waitUntil(() => done.length >= JOBS / 10, "the others work");
    assert.deepEqual([...front.reached], [leader]);
    await killLeader();
  } else if (jobsOfMoving === 2) {
    assert.ok(front.reached.has(followers[0]));
    await restartLeader();
  }
  return number * number;
}

// A flow is one transaction that calls a script several times but sends its text once. It runs
// first, while the node does not know the script yet.
const flows = new FlowProducer({connection: followers[0]});
const children = numbersBelow(3).map((data) => ({name: "part", queueName: "parts", data}));
await flows.add({name: "whole", queueName: "wholes", children});
const parts = new Queue("parts", {connection: followers[1]});
assert.equal(await parts.getWaitingCount(), children.length);

const events = new QueueEvents("squares", {connection: followers[1], lastEventId: "0"});
events.on("completed", ({returnvalue}) => told.push(returnvalue));
const workers = followers.map((connection) => new Worker("squares", square, {connection}));
const moving = new Worker("squares", squareAndMove, {connection: front.connection});
const queues = [followers[0], leader].map((connection) => new Queue("squares", {connection}));
for (const part of [events, ...workers, queues[0]]) {
  part.on("error", assert.ifError);
}
for (const part of [moving, queues[1]]) {
  part.on("error", () => {});  // it connects again by itself
}
for (const worker of [moving, ...workers]) {
  worker.on("failed", (_, error) => assert.ifError(error));
}

await Promise.all(queues.map(async (queue, first) => {
  for (let number = first; number < JOBS; number += queues.length) {
    await queue.add("square", {number}, {jobId: `job-${number}`, ...KINDS[number % KINDS.length]});
  }
}));
await waitUntil(() => told.length >= JOBS, "every result");

const rising = (a, b) => a - b;
assert.deepEqual(done.sort(rising), numbersBelow(JOBS));
assert.deepEqual(told.sort(rising), numbersBelow(JOBS).map((number) => number * number));
for (const queue of queues) {
  const counts = Object.entries(await queue.getJobCounts());
  assert.deepEqual(counts.filter(([, count]) => count > 0), [["completed", JOBS]]);
}
await Promise.all(
  [events, flows, parts, moving, ...workers, ...queues].map((part) => part.close()));
console.log(`BullMQ: ${JOBS} jobs done once, with their results`);
process.exit(0);
