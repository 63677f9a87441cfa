// Checks of splits, conversions and replication in the web console, for console_test.mjs.
import assert from "node:assert/strict";
import {randomBytes} from "node:crypto";
import {textOf} from "../../web/console/resp.js";
import {until} from "./console_cluster.mjs";
import {confirm, inspect, press, sees, visit} from "./console_page.mjs";

export async function checkDefaultSplit(page, cluster) {
  await cluster.admin("keyspace/create", {name: "hashed", database: 30, replicas: 1, shards: 1});
  await cluster.admin("keyspace/create",
    {name: "sorted", database: 31, replicas: 1, partition: "range"});
  await visit(page, "Shards");
  const rowOf = (name) => page.getByRole("row", {name});
  await press(rowOf(/hashed/), "Split");
  await confirm(page, "Split", /^ostraka shard split \d+ --endpoint/);
  await rowOf(/hashed slots 8192-16383/).waitFor();

  await cluster.redis(31, ["MSET", "{a}1", "v", "{a}2", "v"]);
  await press(rowOf(/sorted/), "Split");
  await press(page.locator("dialog"), "Split");
  await sees(page.locator("dialog"), "has no two keys that a split could separate");
  // One command is too little for a sample of the load, and the keys fill several pages.
  await cluster.redis(31, ["EVAL",
    "for i = 1000, 3045 do redis.call('SET', 'key' .. i, 'v') end", "0"]);
  await confirm(page, "Split", /^ostraka shard split \d+ --endpoint/);
  await rowOf(/sorted \[key20[0-4]\d, end\)/).waitFor();
}

export async function checkConversion(page, cluster) {
  await cluster.admin("keyspace/create", {name: "shop", database: 32, shards: 1});
  for (let i = 0; i < 4; i++) await cluster.redis(32, ["SET", `k${i}`, randomBytes(800_000)]);
  const convert = (more) =>
    cluster.admin("keyspace/alter", {name: "shop", replication: "chain", confirm: true, ...more});
  await convert({copy_rate: 1024});
  await visit(page, "Keyspaces");
  await page.getByRole("row", {name: /^shop .* converting to chain$/}).getByRole("link").click();
  await sees(page, "Converting to chain");
  // The engine counts data only after a checkpoint, and a quiesced shard reports its size late.
  await page.route("**/console/directory", async (route) => {
    const json = await (await route.fetch()).json();
    const shop = json.keyspaces.find(({name}) => name === "shop");
    shop.bytes = 3 << 20;
    if ("target_bytes" in shop.move) shop.move.target_bytes = 1 << 20;
    await route.fulfill({json});
  });
  await sees(page, /^\d keys?, about 1 MiB of 3 MiB$/);
  await inspect(page, "conversion");
  await page.unrouteAll({behavior: "wait"});
  await page.getByRole("link", {name: "1 shard"}).click();
  await sees(page, "shop (new shards)");
  await inspect(page, "conversion_shards");
  assert.doesNotMatch(await page.locator("main").innerText(), /~/);
  await visit(page, "Activity");
  await sees(page, "Keyspace shop is being converted to chain");

  await cluster.admin("keyspace/alter", {name: "shop", cancel: true});
  await until("the cancellation has ended", async () =>
    !(await cluster.admin("keyspace/show", {name: "shop"})).move);
  await convert({});
  await sees(page, "Keyspace shop was converted to chain");
  await inspect(page, "conversion_events");
  assert.doesNotMatch(await page.locator("main").innerText(), /~|dropped/);
}

// `other` becomes a second site, and `standby` the standby.
export async function checkReplication(page, cluster, other, standby) {
  const addressesOf = ({nodes}) => nodes.map(({redis}) => redis);
  await standby.admin("standby/follow", {of: addressesOf(cluster)});
  await cluster.admin("site/add", {name: "us", addresses: addressesOf(other)});
  await other.admin("site/add", {name: "eu", addresses: addressesOf(cluster)});
  const carts =
    {name: "carts", database: 20, replicas: 1, replication: "multi-leader", sites: ["eu", "us"]};
  await cluster.admin("keyspace/create", {...carts, skip_standby: true});
  await other.admin("keyspace/create", carts);
  await other.redis(20, ["SET", "cart", "milk"]);
  await until("the write has arrived", async () =>
    textOf(await cluster.redis(20, ["GET", "cart"])) === "milk");

  await visit(page, "Replication");
  const card = (title) => page.locator(".card", {has: page.getByRole("heading", {name: title})});
  await sees(card("Standby"), /^primary$/);
  await sees(card("Standby"), standby.nodes[0].redis);
  await sees(card("Standby"), /^[\d.]+ m?s$/);
  await page.getByRole("row", {name: /^carts us \w+ [\d.]+ m?s 0$/}).waitFor();
  await inspect(page, "real_replication");
  await other.kill(0);
  await sees(page.locator("[data-kind=site_failing]"), "lacks writes of site us");
  await inspect(page, "lost_site");
}
