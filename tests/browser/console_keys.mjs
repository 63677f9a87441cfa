// Checks of the web console's key browser, for console_test.mjs.
import assert from "node:assert/strict";
import {textOf} from "../../web/console/resp.js";
import {confirm, inspect, logIn, MARKUP, press, sees, visit} from "./console_page.mjs";

const numbered = (length, make) =>
  Array.from({length}, (_, i) => make(String(i).padStart(4, "0"))).flat();
const pairs = (length, prefix) => numbered(length, (i) => [prefix + i, "v"]);
const rowOf = (scope, name) => scope.getByRole("row", {name});

async function read(cluster, database, ...command) {
  return textOf((await cluster.redis(database, command))[0]);
}

async function search(page, pattern) {
  await page.getByLabel("Pattern").fill(pattern);
  await press(page, "Search");
}

// Returns the value's panel.
async function open(page, ...path) {
  for (const name of path) await press(page.locator("#keys"), name);
  const value = page.locator("#value");
  await value.getByRole("heading", {name: path.at(-1), exact: true}).waitFor();
  return value;
}

async function edit(page, scope, label, inputs, command) {
  await press(scope, label);
  for (const [i, text] of inputs.entries()) await page.locator("dialog .mono").nth(i).fill(text);
  await confirm(page, label === "Edit" ? "Save" : label, command);
}

async function checkTree(page, cluster) {
  await cluster.redis(1, ["MSET", ...pairs(2600, "cache:"), ...pairs(3, "user:eu:")],
    ["HSET", "user:ada", "name", "Ada"], ["EXPIRE", "user:ada", "36000"]);
  await page.getByLabel("Keyspace").selectOption("database 1");
  // The first folder has more keys than a batch, and does not hide the second.
  await rowOf(page, "cache: 100+").waitFor();
  await rowOf(page, /^user: 4$/).waitFor();
  await open(page, "user:", "user:eu:", "user:eu:0002");
  await rowOf(page, /^user:ada hash 10 h \d+ B$/).waitFor();
  await rowOf(page, /^user:eu:0000 string none \d+ B$/).waitFor();
  await inspect(page, "keys");

  const keys = page.locator("#keys");
  await press(keys, "cache:");
  await press(keys, "Next");
  await rowOf(page, /^cache:0049 string/).waitFor();
  await press(keys, "Next");
  await press(keys, "Load more of cache:");
  await sees(keys, "2,104 keys so far");

  await page.getByLabel("View").selectOption("Flat list");
  await sees(keys, "1–50 of 500");
  await press(keys, "Load more");
  await sees(keys, "1–50 of 1,000");
  await search(page, "*:000[12]");
  await sees(keys, /^4 keys$/);
  await search(page, "");
  await page.getByLabel("Type").selectOption("hash");
  await sees(keys, /^1 key$/);
  await page.getByLabel("Type").selectOption("All types");
}

async function checkStrings(page, cluster) {
  const json = '{"id":12345678901234567890,"tags":["a,b:{",1.0],"none":{}}';
  await cluster.redis(0, ["SET", "json", json, "EX", "36000"]);
  await page.getByLabel("Keyspace").selectOption("database 0");
  const value = await open(page, "json");
  assert.equal(await value.locator("pre").textContent(),
    '{\n  "id": 12345678901234567890,\n  "tags": [\n    "a,b:{",\n    1.0\n  ],\n  "none": {}\n}');
  await inspect(page, "json");
  await press(value, "Show raw");
  assert.equal(await value.locator("pre").textContent(), json);

  const expiry = await read(cluster, 0, "PEXPIRETIME", "json");
  await edit(page, value, "Edit", ["a\\n\nü"], /^SET json "a\\\\n\\nü" IFEQ .* KEEPTTL$/);
  assert.equal(await read(cluster, 0, "GET", "json"), "a\\n\nü");
  assert.equal(await read(cluster, 0, "PEXPIRETIME", "json"), expiry);

  await sees(value, "ü");
  await press(value, "Edit");
  await cluster.redis(0, ["SET", "json", "theirs", "KEEPTTL"]);
  await press(page, "Save");
  await sees(page.locator("dialog"), "The key has changed");
  await press(page, "Cancel");
  assert.equal(await read(cluster, 0, "GET", "json"), "theirs");

  await edit(page, value, "Remove TTL", [], /^PERSIST json$/);
  await rowOf(page, /^json string none/).waitFor();
  await press(value, "Set TTL");
  await page.getByLabel("Seconds").fill("0");
  await press(page.locator("dialog"), "Set TTL");
  await sees(page.locator("dialog"), "The TTL must be a number above 0");
  await page.getByLabel("Seconds").fill("18000");
  await confirm(page, "Set TTL", /^EXPIRE json 18000$/);
  await sees(value, "expires in 5 h");

  await press(value, "Delete key");
  await press(page, "Cancel");
  assert.equal(await read(cluster, 0, "EXISTS", "json"), "1");
  await edit(page, value, "Delete key", [], /^DEL json$/);
  await sees(page.locator("#keys"), /^0 keys$/);
  assert.equal(await read(cluster, 0, "EXISTS", "json"), "0");
}

// Appending to a value leaves every other byte of it, and of the key, as it is.
async function checkHostileKeys(page, cluster) {
  const bytes = (text) => new TextEncoder().encode(text);
  const cases = [
    [Uint8Array.of(255, 0, 42), "\\xff\\x00*", Uint8Array.from({length: 256}, (_, i) => i)],
    [bytes(MARKUP), MARKUP, bytes(MARKUP)],
    [bytes("a\r\nb\u202e"), "a\\x0d\\x0ab\\xe2\\x80\\xae", bytes("\ufeffone\r\n\\x41 ü\r")],
    [bytes("__proto__"), "__proto__", bytes("\n\ttext \\x41 ")],
    [bytes(""), "(empty key)", bytes("")]];
  await cluster.redis(0, ...cases.map(([key, , value]) => ["SET", key, value]));
  await search(page, "");
  for (const [key, name, before] of cases) {
    await press(await open(page, name), "Edit");
    await page.locator("textarea").press("Control+End");
    await page.keyboard.type("!");
    await inspect(page, "edit");
    await confirm(page, "Save", /^SET /);
    assert.deepEqual(await cluster.redis(0, ["GET", key]), [Uint8Array.of(...before, 33)], name);
  }
  assert.equal(await read(cluster, 0, "DBSIZE"), String(cases.length));
  await press(await open(page, cases[0][1]), "Edit");
  await page.locator("textarea").fill("\\xf");
  await sees(page.locator("dialog"), "A backslash must begin");
  await press(page, "Cancel");
}

async function checkCollections(page, cluster) {
  await cluster.redis(0, ["HSET", "hash", "a", "[1]", "b", "2"],
    ["HEXPIRE", "hash", "36000", "FIELDS", "1", "a"], ["RPUSH", "list", "x", "y", "x"],
    ["SADD", "set", "m"], ["ZADD", "zset", "1", "m"], ["XADD", "stream", "1-1", "f", "v"]);
  const expiry = () => read(cluster, 0, "HPEXPIRETIME", "hash", "FIELDS", "1", "a");
  const before = await expiry();
  await search(page, "");
  let value = await open(page, "hash");
  await inspect(page, "hash");
  await edit(page, rowOf(value, /^a /), "Edit", ["new"], /^HSETEX hash /);
  await sees(value, "new");
  await edit(page, rowOf(value, /^b /), "Remove", [], /^HDEL hash b$/);
  await edit(page, value, "Add field", ["c", "3"], /^HSETNX hash c 3$/);
  assert.equal(await read(cluster, 0, "HMGET", "hash", "a", "b", "c"), "new  3");
  assert.equal(await expiry(), before);

  value = await open(page, "list");
  await edit(page, rowOf(value, /^2 x/), "Remove", [], /^MULTI\nLSET list 2 /);
  await edit(page, rowOf(value, /^1 y/), "Edit", ["z"], /^LSET list 1 z$/);
  await edit(page, value, "Add element", ["end"], /^RPUSHX list end$/);
  assert.equal(await read(cluster, 0, "LRANGE", "list", "0", "-1"), "x z end");

  value = await open(page, "set");
  await edit(page, value, "Add member", ["n"], /^SADD set n$/);
  await edit(page, rowOf(value, /^m /), "Remove", [], /^SREM set m$/);
  assert.equal(await read(cluster, 0, "SMEMBERS", "set"), "n");

  value = await open(page, "zset");
  await edit(page, value, "Edit", ["2.5"], /^ZADD zset XX 2.5 m$/);
  await edit(page, value, "Add member", ["7", "n"], /^ZADD zset NX 7 n$/);
  assert.equal(await read(cluster, 0, "ZRANGE", "zset", "0", "-1", "WITHSCORES"), "m 2.5 n 7");

  value = await open(page, "stream");
  await edit(page, value, "Add entry", ["g", "w"], /^XADD stream \* g w$/);
  await edit(page, rowOf(value, /^1-1 f: v/), "Remove", [], /^XDEL stream 1-1$/);
  assert.match(await read(cluster, 0, "XRANGE", "stream", "-", "+"), /^\d+-0 g w$/);
}

// The pages of each type have every item once.
async function checkPagesOfItems(page, cluster) {
  const items = numbered(200, (i) => `item${i}`);
  await cluster.redis(4, ["HSET", "hash", ...items.flatMap((item) => [item, "v"])],
    ["RPUSH", "list", ...items], ["SADD", "set", ...items],
    ["ZADD", "zset", ...items.flatMap((item) => ["1", item])],
    ...items.map((item) => ["XADD", "stream", "*", item, "v"]));
  await page.getByLabel("Keyspace").selectOption("database 4");
  for (const type of ["hash", "list", "set", "zset", "stream"]) {
    const value = await open(page, type);
    const seen = [];
    for (let number = 1; ; number++) {
      await sees(value, `Page ${number}`);
      seen.push(...(await value.locator("tbody").textContent()).match(/item\d{4}/g));
      if (await value.getByRole("button", {name: "Next"}).isDisabled()) break;
      await press(value, "Next");
    }
    assert.deepEqual(seen.sort(), items, type);
  }
}

async function checkOtherKinds(page, cluster) {
  await cluster.admin("keyspace/create", {name: "k8s", database: 20, api: "etcd", replicas: 1});
  await cluster.admin("keyspace/create",
    {name: "carts", database: 21, replication: "leaderless", replicas: 1});
  await cluster.admin("site/add", {name: "us", addresses: [cluster.nodes[0].redis]});
  await cluster.admin("keyspace/create", {name: "shared", database: 22, replicas: 1,
    replication: "multi-leader", sites: ["eu", "us"]});
  await cluster.redis(22, ["SET", "text", "1"], ["HSET", "hash", "a", "1"]);
  const lease = await read(cluster, 20, "OSTRAKA.LEASE", "GRANT", "36000");
  await cluster.redis(20, ["SET", "/app/color", "blue"], ["SET", "/app/lock", "1", "LEASE", lease]);
  await cluster.redis(21, ["SET", "cart:1", "milk", "EX", "36000"]);

  await page.getByLabel("Keyspace").selectOption("k8s (etcd)");
  await edit(page, await open(page, "/app/", "/app/color"), "Edit", ["red"], /^SET \S+ red XX$/);
  assert.equal(await read(cluster, 20, "GET", "/app/color"), "red");
  const leased = await open(page, "/app/lock");
  await sees(leased, "it would lose the lease");
  assert.deepEqual(await leased.getByRole("button").allTextContents(), ["Refresh", "Delete key"]);
  await inspect(page, "etcd_keys");

  await page.getByLabel("Keyspace").selectOption("carts (21)");
  await edit(page, await open(page, "cart:", "cart:1"), "Edit", ["eggs"], /eggs KEEPTTL$/);
  assert.equal(await read(cluster, 21, "GET", "cart:1"), "eggs");
  assert.ok(Number(await read(cluster, 21, "TTL", "cart:1")) > 35_000);

  await page.getByLabel("Keyspace").selectOption("shared (22)");
  await edit(page, await open(page, "text"), "Edit", ["2"], /^SET text 2 XX KEEPTTL$/);
  await edit(page, await open(page, "hash"), "Edit", ["2"], /^HSET hash a 2$/);
  await edit(page, page, "Add field", ["b", "3"], /^HSETNX hash b 3$/);
  assert.equal(await read(cluster, 22, "HMGET", "hash", "a", "b"), "2 3");
}

export async function checkSearches(page, cluster) {
  await cluster.redis(7, ["MSET", "session:1", "v", "session:2", "v", "arr[0]", "v",
    "arr[0].x", "v", "arr[1]", "v", "arr0", "v", "a*b:1", "v", "c:\\dir", "v",
    Uint8Array.of(255, 42, 1), "v", "\\xff", "v", "ü/ö", "v"]);
  await visit(page, "Keys");
  await page.getByLabel("Keyspace").selectOption("database 7");
  await page.getByLabel("View").selectOption("Flat list");
  const finds = async (names) => {
    await sees(page.locator("#keys"), /^\d+ keys?$/);
    assert.deepEqual(await page.locator("#keys .key").allTextContents(), names);
  };
  for (const [text, ...names] of [["session:", "session:1", "session:2"],
    ["arr[0]*", "arr0", "arr[0]", "arr[0].x"], ["arr[1", "arr[1]"], ["a*b:", "a*b:1"],
    ["c:\\d", "c:\\dir"], ["\\xff", "\\xff", "\\xff*\\x01"], ["*\\x01", "\\xff*\\x01"],
    ["*:?", "a*b:1", "session:1", "session:2"], ["ü/", "ü/ö"]]) {
    await search(page, text);
    await finds(names);
  }
  await page.reload();
  await finds(["ü/ö"]);
  await visit(page, "Nodes");
  await sees(page, "Nodes by zone");
  await visit(page, "Keys");
  await finds(["ü/ö"]);
  await search(page, "");
}

export async function checkValueIsInView(page, cluster) {
  await cluster.redis(8, ["MSET", ...pairs(50, "row")]);
  await visit(page, "Keys");
  await page.getByLabel("Keyspace").selectOption("database 8");
  const size = page.viewportSize();
  for (const [width, name] of [[400, "row0025"], [size.width, "row0049"]]) {
    await page.setViewportSize({...size, width});
    const value = await open(page, name);
    for (const part of [value.getByRole("heading"), value.locator("pre")]) {
      const {y, height} = await part.boundingBox();
      assert.ok(y >= 0 && y + height <= size.height, `${name} is at ${y}`);
    }
    await inspect(page, `value_in_view_${width}`, {fullPage: false});
  }
}

async function checkStandby(page) {
  await page.route("**/status", async (route) => route.fulfill(
    {json: {...await (await route.fetch()).json(), standby: {role: "standby"}}}));
  await visit(page, "Keyspaces");
  await page.getByRole("button", {name: "Create keyspace", disabled: true}).waitFor();
  await visit(page, "Keys");
  await page.getByLabel("Keyspace").selectOption("database 0");
  assert.deepEqual(await (await open(page, "set")).getByRole("button").allTextContents(),
    ["Refresh"]);
  await page.unroute("**/status");
}

export async function checkKeyBrowser(page, cluster) {
  await visit(page, "Keys");
  await checkTree(page, cluster);
  await checkStrings(page, cluster);
  await checkHostileKeys(page, cluster);
  await checkCollections(page, cluster);
  await checkPagesOfItems(page, cluster);
  await checkOtherKinds(page, cluster);
  await checkStandby(page);
  await checkSearches(page, cluster);
  await checkValueIsInView(page, cluster);
}

// The page is logged in as a viewer. console_test.mjs has the users' rules.
export async function checkRestrictedUsers(page) {
  const buttonsOf = async (...path) =>
    (await open(page, ...path)).getByRole("button").allTextContents();
  await visit(page, "Keys");
  assert.deepEqual(await buttonsOf("public:", "public:a"), ["Refresh"]);
  await press(page, "Log out");
  await logIn(page, "secret", "bob");
  assert.deepEqual(await buttonsOf("public:", "public:a"), ["Refresh"]);
  assert.deepEqual(await buttonsOf("own:", "own:a"), ["Refresh", "Edit", "Set TTL"]);
  await sees(await open(page, "private:", "private:a"), "NOPERM");
  await rowOf(page, "private:a no access").waitFor();
  await inspect(page, "restricted_keys");

  await press(page, "Log out");
  await logIn(page, "secret", "eve");
  await sees(page.locator("#keys"), "NOPERM");
  await page.getByLabel("Keyspace").selectOption("database 1");
  assert.deepEqual(await buttonsOf("hers"), ["Refresh", "Set TTL", "Delete key"]);
}
