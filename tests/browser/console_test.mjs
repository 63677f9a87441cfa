// The web console in Chromium: console_test.mjs NAME. With OSTRAKA_SCREENSHOTS=DIR, it also saves
// pictures of the pages.
import assert from "node:assert/strict";
import {execFileSync} from "node:child_process";
import {writeFileSync} from "node:fs";
import {join} from "node:path";
import {textOf} from "../../web/console/resp.js";
import {Cluster, logIn, openConsole, until} from "./console_cluster.mjs";
import {serveMock} from "./console_mock.mjs";
import {launchBrowser, ostraka} from "./harness.mjs";

const MARKUP = "<img src=x onerror=alert(1)><i>'&amp;";
const PASSWORD = "pässword 1";

const browser = await launchBrowser("--host-resolver-rules=MAP rebound.test 127.0.0.1");
const cluster = new Cluster();
const mock = await serveMock(MARKUP);
const complaints = [];

const visit = (page, name) => page.locator("nav").getByText(name, {exact: true}).click();
const press = (scope, name) => scope.getByRole("button", {name, exact: true}).first().click();
const sees = (scope, text) => scope.getByText(text).first().waitFor();

async function inspect(page, name) {
  assert.equal(await page.locator("main img, main i").count(), 0, "markup became elements");
  const folder = process.env.OSTRAKA_SCREENSHOTS;
  // After a syntax error, a browser silently drops the rest of the style sheet.
  assert.deepEqual(await page.locator(".chart path").evaluateAll(
    (paths) => paths.filter((path) => path.computedStyleMap().get("fill").toString() !== "none")
      .map(() => "a filled chart line")), []);
  if (folder) await page.screenshot({path: join(folder, `${name}.png`)});
}

async function confirm(page, verb, command) {
  const dialog = page.locator("dialog");
  assert.match(await dialog.locator("code").textContent(), command);
  await press(dialog, verb);
  await dialog.waitFor({state: "detached"});
}

async function enter(page, line) {
  await page.getByLabel("Command").fill(line);
  await page.keyboard.press("Enter");
  return page.locator(".transcript > div:last-child .reply").textContent();
}

async function checkActions(page) {
  await visit(page, "Keyspaces");
  await press(page, "Create keyspace");
  await page.locator("dialog").getByLabel("Name").fill("orders");
  await page.getByLabel("Partitioning").selectOption("range");
  await inspect(page, "dialog");
  assert.deepEqual((await cluster.admin("keyspaces")).keyspaces, []);
  await confirm(page, "Create", /^ostraka keyspace create orders --db 16 .*--partition range/);
  await sees(page, "linearizable)");
  await inspect(page, "keyspaces");

  await visit(page, "Shards");
  await press(page, "Split");
  await page.getByLabel("First key or slot").fill(MARKUP);
  await confirm(page, "Split", /shard split \d+ '--at=<img .*'\\''&amp;' --endpoint/);
  await sees(page, "2 shards");
  await sees(page.locator("table"), MARKUP);
  await inspect(page, "shards");

  await cluster.admin("node/change", {name: "n3", labels: {zone: MARKUP}});
  await visit(page, "Nodes");
  await sees(page, `zone=${MARKUP}`);
  const node = page.locator("[data-node=n2]");
  await press(node, "Drain");
  await confirm(page, "Drain", /^ostraka node drain n2 /);
  await sees(node, "draining");
  await inspect(page, "nodes");
  await press(node, "Undrain");
  await confirm(page, "Undrain", /^ostraka node undrain n2 /);
}

async function checkKeys(page) {
  await visit(page, "Prompt");
  assert.equal(await enter(page, "CONFIG SET slowlog-log-slower-than 0"), "OK");
  assert.equal(await enter(page, "SELECT 16"), "OK");
  assert.equal(await enter(page, `SET "${MARKUP}" "${MARKUP}"`), "OK");
  assert.equal(await enter(page, `GET "${MARKUP}"`), `"${MARKUP}"`);
  assert.equal(await enter(page, `HSET "bin\\xff" field "${MARKUP}"`), "(integer) 1");
  assert.match(await enter(page, "BLPOP queue 0"), /blocks or subscribes/);
  assert.match(await enter(page, "SUBSCRIBE news"), /blocks or subscribes/);
  await inspect(page, "prompt");
  assert.equal(textOf((await cluster.redis(16, ["GET", MARKUP]))[0]), MARKUP);

  await visit(page, "Activity");
  await sees(page, `SET ${MARKUP}`);
  await sees(page, "Keyspace orders was created");
  await inspect(page, "activity");

  await visit(page, "Keys");
  await page.getByLabel("Database").fill("16");
  await press(page, "Search");
  await press(page, MARKUP);
  await sees(page.locator("#value pre"), MARKUP);
  await press(page, "bin\\xff");
  await sees(page.locator("#value td"), MARKUP);
  await inspect(page, "keys");
}

async function checkBackup(page) {
  assert.equal((await cluster.fetch("admin/backup/create", '{"folder":"x"}')).status, 400);
  await visit(page, "Backups");
  await press(page, "Back up");
  await confirm(page, "Back up", /^ostraka backup create \S+backups --endpoint /);
  await page.getByRole("cell", {name: "full"}).waitFor();
  await sees(page, "done");
  await inspect(page, "backups");
  execFileSync(ostraka(), ["backup", "verify", join(cluster.folder, "backups")]);
}

async function checkSizeLimits(page) {
  await enter(page, "SELECT 3");
  await page.getByLabel("Command").fill("config set maxmemory-policy allkeys-lru maxmemory 2gb");
  await page.keyboard.press("Enter");
  await confirm(page, "Run CONFIG", / -n 3 config set /);
  await cluster.admin("keyspace/create",
    {name: "pages", database: 20, replicas: 1, maxmemory: 2 ** 20});
  await visit(page, "Keyspaces");
  await sees(page, "2 GiB; above it, keys are evicted (allkeys-lru)");
  await sees(page, "1 MiB; above it, writes are refused");
  await visit(page, "Prompt");
}

async function checkLargeValues(page) {
  await cluster.redis(0, ["RPUSH", "long", ...Array.from({length: 101}, (_, i) => String(i))]);
  await visit(page, "Keys");
  await press(page, "Search");
  await press(page, "large");
  await sees(page, "The first 64 KiB are shown");
  await press(page, "long");
  await sees(page, "The first 100 items are shown");
}

async function checkConfirmations(page) {
  for (const line of ["flushdb", "swapdb 0 1", "function flush", "shutdown"]) {
    await page.getByLabel("Command").fill(line);
    await page.keyboard.press("Enter");
    await sees(page.locator("dialog"), `-n 0 ${line}`);
    await press(page.locator("dialog"), "Cancel");
    await page.locator("dialog").waitFor({state: "detached"});
  }
}

async function checkFailureAfterEscape(page) {
  const request = new Promise((resolve) => void page.route("**/admin/node/change", resolve));
  await visit(page, "Nodes");
  await press(page, "Drain");
  const dialog = page.locator("dialog");
  await press(dialog, "Drain");
  const held = await request;
  await page.keyboard.press("Escape");
  await dialog.waitFor({state: "detached"});
  await held.fulfill({status: 503, json: {error: "busy", text: "the change was not made"}});
  await sees(dialog, "the change was not made");
  await press(dialog, "Cancel");
}

const TESTS = {
  async cluster() {
    await cluster.start(["a", "b", "c"], PASSWORD, () =>
      ["--backup-dir", join(cluster.folder, "backups")]);
    cluster.password = Buffer.from(PASSWORD).toString("latin1");
    for (const path of ["admin/events", "admin/backups", "admin/console/shards",
      "admin/console/directory"]) {
      assert.equal((await fetch(cluster.url + path)).status, 401, path);
    }
    assert.equal((await fetch(`${cluster.url}console/command`,
      {method: "POST", body: "PING\r\n"})).status, 401);
    assert.equal((await cluster.fetch("admin/nodes", undefined,
      {origin: mock.url.slice(0, -1)})).status, 403);

    const page = await openConsole(browser, cluster.url, complaints);
    await logIn(page, "wrong");
    await sees(page, "Wrong user or password");
    await logIn(page, PASSWORD);
    await sees(page, "The cluster is healthy: all 3 nodes are up");
    await checkActions(page);
    await checkFailureAfterEscape(page);
    await checkKeys(page);
    await checkBackup(page);
    assert.equal(await page.evaluate(() => localStorage.length + sessionStorage.length +
      document.cookie), "0");

    await visit(page, "Overview");
    await cluster.kill(2);
    await sees(page, "ostraka node remove n3");
    await cluster.kill(1);
    // A login must work without a quorum too.
    await page.reload();
    await logIn(page, PASSWORD);
    await sees(page, "The cluster has lost its quorum: n2, n3 cannot be reached");
    await sees(page, "ostraka recover --data-dir");
    await sees(page, "n3 is unreachable");
    await inspect(page, "no_quorum");
    await visit(page, "Shards");
    await sees(page, "own copy of the directory");
    await sees(page.locator("table"), "no leader");
    await visit(page, "Nodes");
    await sees(page, `zone=${MARKUP}`);
    await cluster.kill(0);
    await sees(page, "does not answer");
  },

  // A node without a password.
  async open() {
    const keys = ["--encryption-key-file", join(cluster.folder, "master.key")];
    execFileSync(ostraka(), ["key", "generate", ...keys]);
    await cluster.start(["a"], "", () => keys);
    const page = await openConsole(browser, cluster.url, complaints);
    await sees(page, "The cluster is healthy");
    await visit(page, "Keyspaces");
    await press(page, "Create keyspace");
    await sees(page, "Actions need a login");
    assert.ok(await page.getByRole("button", {name: "Create", exact: true}).isDisabled());
    await press(page, "Cancel");
    await visit(page, "Backups");
    await sees(page, `create DIR --endpoint ${cluster.nodes[0].redis} ${keys.join(" ")}`);
    await visit(page, "Prompt");
    assert.equal(await enter(page, "SET kept 1"), "OK");
    await page.getByLabel("Command").fill("flushall");
    await page.keyboard.press("Enter");
    const [host, port] = cluster.nodes[0].redis.split(":");
    await sees(page.locator("dialog"), `redis-cli -h ${host} -p ${port} -n 0 flushall`);
    await press(page.locator("dialog"), "Cancel");
    await checkConfirmations(page);
    for (const line of ["multi", "ostraka.begin"]) {
      assert.match(await enter(page, line), /needs a lasting connection/);
    }
    await checkSizeLimits(page);

    const other = await openConsole(browser, mock.url);
    const [forged] = await Promise.all([
      other.waitForResponse(`${cluster.url}console/command`),
      other.evaluate((url) =>
        void fetch(url, {method: "POST", mode: "no-cors", body: "DEL kept\r\n"})
        .catch(() => {}), `${cluster.url}console/command`)]);
    assert.equal(forged.status(), 403);
    const reboundUrl = cluster.url.replace("127.0.0.1", "rebound.test");
    const rebound = await other.goto(`${reboundUrl}admin/nodes`);
    assert.equal(rebound.status(), 403);

    // After a failed SELECT, the command must not run in database 0.
    await assert.rejects(cluster.redis(999, ["DEL", "kept"]), /out of range/);
    assert.equal(await enter(page, "GET kept"), '"1"');
    assert.equal(await enter(page, "SETRANGE large 5000000 x"), "(integer) 5000001");
    assert.match(await enter(page, "GET large"), /larger than 4 MiB/);
    await checkLargeValues(page);
    await until("the console's connections are closed", async () =>
      /connected_clients:1\r/.test(textOf((await cluster.redis(0, ["INFO", "clients"]))[0])));
  },

  async roles() {
    const users = join(cluster.folder, "users");
    writeFileSync(users, "user ann on >secret ~public:* +@all role=viewer\n", {mode: 0o600});
    await cluster.start(["a"], "secret2", () => ["--aclfile", users]);
    await cluster.redis(0, ["MSET", "public:a", "1", "private:a", "2"]);
    const page = await openConsole(browser, cluster.url, complaints);
    await logIn(page, "secret", "ann");
    await visit(page, "Prompt");
    assert.equal(await enter(page, "GET public:a"), '"1"');
    assert.match(await enter(page, "GET private:a"), /NOPERM/);
    assert.match(await enter(page, "DEL public:a"), /needs the admin role/);
    await visit(page, "Nodes");
    await press(page, "Drain");
    await sees(page, "Actions need the admin role");
    const authorization = `Basic ${btoa("ann:secret")}`;
    assert.equal((await cluster.fetch("admin/backup/create", "{}", {authorization})).status, 403);
  },

  async scale() {
    const page = await openConsole(browser, mock.url, complaints);
    const elements = () => page.locator("*").count();
    await sees(page, "1 shard without a leader");
    await sees(page, "99 of 100");
    await sees(page, "zone-11");  // that of the unreachable node
    await sees(page, "5 more zones");
    await inspect(page, "large_overview");
    await visit(page, "Nodes");
    await page.locator("[data-node=n100]").waitFor();
    assert.ok(await elements() < 4000);
    await inspect(page, "large_nodes");
    await visit(page, "Shards");
    await sees(page, "1–50 of 10,000");
    assert.equal(await page.locator("tbody td").first().textContent(), "7779");
    assert.ok(await elements() < 2000);
    await inspect(page, "large_shards");
    await page.locator("button.cell.hot").click();
    await sees(page, "1–21 of 21");
    await sees(page.locator("table"), MARKUP);
    await page.getByRole("searchbox").fill("node=n42");
    await sees(page, "1–50 of 300");
    await visit(page, "Replication");
    for (const lag of ["1.5 s", "84 ms", "230 ms"]) await sees(page, lag);
    await inspect(page, "replication");
  },
};

try {
  await TESTS[process.argv[2]]();
  assert.deepEqual(complaints, []);
} catch (error) {
  const page = browser.contexts()[0]?.pages()[0];
  console.error(complaints, (await page?.locator("body").innerText())?.slice(0, 3000));
  throw error;
} finally {
  await browser.close();
  await cluster.end();
  mock.end();
}
