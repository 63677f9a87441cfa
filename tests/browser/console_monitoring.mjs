// Checks of the web console's charts and findings, for console_test.mjs.
import assert from "node:assert/strict";
import {randomBytes} from "node:crypto";
import {setTimeout as pause} from "node:timers/promises";
import {until} from "./console_cluster.mjs";
import {confirm, inspect, press, sees, visit} from "./console_page.mjs";

const chart = (page, name) => page.getByRole("img", {name, exact: true});
const legend = (page, name) => page.locator(".card", {has: chart(page, name)}).locator(".badge");

// Fills a cache and a keyspace that cannot evict, until `load.isStopped` is set.
async function runLoad(cluster, load) {
  const value = "x".repeat(20_000);
  for (let i = 0; !load.isStopped; i++, await pause(20)) {
    await cluster.redis(2, ["SET", `page:${i}`, value], ["GET", `page:${i}`], ["GET", "absent"]);
    await cluster.redis(16, ["SET", `order:${i}`, value]);
  }
}

async function checkCharts(page) {
  await visit(page, "Overview");
  const aboveZero = (name) => new RegExp(`^${name}: [\\d.,]*[1-9]`);
  for (const [title, series] of [["Commands per second", "all"], ["Errors per second", "errors"],
    ["Commands per second by keyspace", "database 2"], ["Evictions per second", "keys"],
    ["Commands per second by keyspace", "orders"], ["Latency on the slowest node", "p99"]]) {
    await sees(legend(page, title), aboveZero(series));
  }
  // The load and the page may have a connection each.
  await sees(legend(page, "Connections"), /^open: [567]$/);
  await sees(legend(page, "Hit rate"), /^hits: [45]\d(\.\d)? %/);
  await page.getByRole("row", {name: /^database 2 2 unsharded/}).waitFor();
  await inspect(page, "overview");
}

async function checkFullKeyspace(page, cluster) {
  await visit(page, "Keyspaces");
  await page.getByRole("row", {name: /^orders .* keyspace full$/}).getByRole("link").click();
  await sees(page.locator("[data-kind=keyspace_full]"), "fail with OOM");
  await sees(page, /^OOM [\d.]+$/);
  await sees(page, "5,000 per second on each node");
  await inspect(page, "full_keyspace");
  await page.getByRole("link", {name: "Browse keys"}).click();
  await press(page, "order:");
  await press(page, "order:0");
  await page.getByRole("button", {name: "Delete key"}).waitFor();
  assert.equal(await page.getByRole("button", {name: "Edit"}).count(), 0);
  await press(page, "Delete key");
  await confirm(page, "Delete key", /^DEL order:0$/);
  assert.deepEqual(await cluster.redis(16, ["EXISTS", "order:0"]), [0n]);
}

async function checkFailingSchedule(page) {
  await visit(page, "Backups");
  await sees(page, "every 60 min");
  await sees(page.locator("[data-kind=backups_failing]"), "The last scheduled backup failed");
  await sees(page.locator("dd"), "never");
  await inspect(page, "failing_backups");
}

export async function checkMonitoring(page, cluster) {
  await cluster.admin("keyspace/create",
    {name: "orders", database: 16, replicas: 1, shards: 1, maxmemory: 2 ** 18, max_ops: 5000});
  await cluster.redis(2, ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1mb"]);
  const load = {isStopped: false};
  for (let i = 0; i < 5; i++) await cluster.connect(2);
  await Promise.all([runLoad(cluster, load), checkCharts(page)
    .then(() => checkFullKeyspace(page, cluster)).finally(() => load.isStopped = true)]);
  await checkFailingSchedule(page);

  // A new page shows the load that has ended.
  await visit(page, "Overview");
  await page.getByRole("link", {name: "24 hours"}).click();
  await page.reload();
  await sees(page.locator("[aria-current]"), "24 hours");
  await sees(legend(page, "Commands per second by keyspace"), "orders");
}

// Requires an idle node, which has so far written only to its log.
export async function checkFiguresAgree(page, cluster) {
  await cluster.redis(9, ["SET", "large", randomBytes(900_000)]);
  await until("both pages show the same disk use", async () => {
    await visit(page, "Nodes");
    const used = /([\d.]+ [KM]iB) used/.exec(await page.getByText(/ used$/).textContent());
    await visit(page, "Overview");
    return await legend(page, "Disk used by all nodes").textContent() === `used: ${used?.[1]}`;
  });
}

// Against console_mock.mjs.
export async function checkFrozenNode(page, mock) {
  await visit(page, "Overview");
  await sees(page, "99 of 100");
  const thaw = mock.freeze();
  const notice = page.locator("#notice");
  await sees(notice, /does not answer\. This page shows the state of \d{4}-/);
  await sees(page.locator("#health"), "unknown");
  await sees(page.locator(".stale"), "99 of 100");
  const links = await notice.getByRole("link").evaluateAll((all) => all.map(({href}) => href));
  assert.deepEqual(links.slice(0, 2), ["http://n2:8379/#overview", "http://n3:8379/#overview"]);
  assert.equal(links.length, 10);
  await inspect(page, "frozen_node", {fullPage: false});
  thaw();
  await sees(page.locator("#health"), "1 shard without a leader");
  assert.equal(await page.locator(".stale").count(), 0);
}

export async function checkDayOfHistory(page) {
  await page.getByRole("link", {name: "24 hours"}).click();
  const labels = (name, axis) => chart(page, name).locator(`.${axis}`).allTextContents();
  await until("a day is shown", async () =>
    (await labels("Connections", "time")).sort().join() === "00:00,04:00,08:00,12:00,16:00,20:00");
  for (const [name, values] of Object.entries({
    "Commands per second": ["0", "50,000", "100,000", "150,000"],
    "Connections": ["0", "200", "400", "600", "800"],
    "Hit rate": ["0 %", "50 %", "100 %"],
    "Traffic per second": ["0 B", "8 MiB", "16 MiB", "24 MiB", "32 MiB"],
  })) assert.deepEqual(await labels(name, "value"), values);
  const line = await chart(page, "Connections").locator("path").getAttribute("d");
  assert.equal(line.match(/M/g).length, 2, "the missing sample interrupts the line");
  assert.equal(line.match(/[ML]/g).length, 142, "the incomplete sample is left out");
  const byKeyspace = await legend(page, "Commands per second by keyspace").allTextContents();
  assert.deepEqual(byKeyspace.map((text) => text.split(":")[0]),
    ["keyspace2", "keyspace3", "keyspace4", "keyspace5", "keyspace6", "(other)"]);

  const latest = await legend(page, "Commands per second").textContent();
  await chart(page, "Connections").hover();
  await chart(page, "Commands per second").locator(".marker").waitFor({state: "attached"});
  assert.notEqual(await legend(page, "Commands per second").textContent(), latest);
}
