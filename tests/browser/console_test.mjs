// The web console in Chromium: console_test.mjs NAME. With OSTRAKA_SCREENSHOTS=DIR, it also saves
// pictures of the pages.
import assert from "node:assert/strict";
import {execFileSync} from "node:child_process";
import {writeFileSync} from "node:fs";
import {join} from "node:path";
import {encode, textOf} from "../../web/console/resp.js";
import {checkConversion, checkDefaultSplit, checkReplication} from "./console_changes.mjs";
import {Cluster, until} from "./console_cluster.mjs";
import {checkKeyBrowser, checkRestrictedUsers} from "./console_keys.mjs";
import {serveMock} from "./console_mock.mjs";
import {
  checkDayOfHistory, checkFiguresAgree, checkFrozenNode, checkMonitoring,
} from "./console_monitoring.mjs";
import {
  confirm, enter, inspect, logIn, MARKUP, openConsole, press, sees, visit,
} from "./console_page.mjs";
import {checkChoiceLasts, checkPastedLines} from "./console_prompt.mjs";
import {launchBrowser, ostraka} from "./harness.mjs";

const PASSWORD = "pässword 1";

const browser = await launchBrowser("--host-resolver-rules=MAP rebound.test 127.0.0.1");
const cluster = new Cluster();
const mock = await serveMock(MARKUP);
const complaints = [];

async function checkActions(page) {
  await visit(page, "Keyspaces");
  await press(page, "Create keyspace");
  await page.locator("dialog").getByLabel("Name").fill("orders");
  await page.getByLabel("Partitioning").selectOption("range");
  await inspect(page, "dialog");
  assert.deepEqual((await cluster.admin("keyspaces")).keyspaces, []);
  await confirm(page, "Create", /^ostraka keyspace create orders --db 16 .*--partition range/);
  await page.getByRole("link", {name: "orders"}).waitFor();
  await press(page, "Create keyspace");
  await page.locator("dialog").getByLabel("Name").fill("k8s");
  await page.getByLabel("API").selectOption("etcd");
  await confirm(page, "Create", /^ostraka keyspace create k8s --db \d+ --api etcd /);
  await page.getByRole("row", {name: /^k8s \d+ etcd/}).waitFor();
  await page.getByRole("row", {name: /^database 15 15 unsharded/}).waitFor();
  await inspect(page, "keyspaces");
  await page.getByRole("link", {name: "orders"}).click();
  await sees(page, "linearizable)");

  await visit(page, "Shards");
  await press(page, "Split");
  await page.getByLabel("First key or slot").fill(MARKUP);
  await confirm(page, "Split", /shard split \d+ '--at=<img .*'\\''&amp;' --endpoint/);
  await sees(page, "2 shards");
  await sees(page.locator("table"), MARKUP);
  for (const name of [/meta shard/, /k8s/]) {
    await page.getByRole("row", {name}).waitFor();
    assert.equal(await page.getByRole("row", {name}).getByRole("button").count(), 0);
  }
  await inspect(page, "shards");
}

async function checkNodePage(page) {
  await cluster.admin("node/change", {name: "n3", labels: {zone: MARKUP}});
  await visit(page, "Nodes");
  await sees(page, `zone=${MARKUP}`);
  await inspect(page, "nodes");
  await page.getByRole("link", {name: "n2", exact: true}).click();
  await page.getByRole("row", {name: /^n1 a [\d.]+ ms [\d.]+ ms$/}).waitFor();
  // Three nodes with three replicas of each shard leave no node to move them to.
  await sees(page, "The node cannot be drained until you add a node");
  assert.ok(await page.getByRole("button", {name: "Drain"}).isDisabled());
  await inspect(page, "node");
}

async function checkDrain(page) {
  await visit(page, "Nodes");
  await page.getByRole("link", {name: "n2", exact: true}).click();
  await press(page, "Drain");
  await confirm(page, "Drain", /^ostraka node drain n2 /);
  await sees(page, "drained");
  await press(page, "Undrain");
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
  // The other node's command is in the same group.
  const elsewhere = (...command) => fetch(`http://${cluster.nodes[1].http}/console/command?db=16`,
    {method: "POST", body: encode([command]),
      headers: {authorization: `Bearer ${cluster.password}`}});
  await elsewhere("CONFIG", "SET", "slowlog-log-slower-than", "0");
  await elsewhere("SET", "other", "1");
  await page.getByRole("row", {name: /^SET orders 2 .* n1, n2$/}).waitFor();
  await sees(page, "Keyspace orders was created");
  await inspect(page, "activity");

  await visit(page, "Keys");
  await page.getByLabel("Keyspace").selectOption("orders (16)");
  await press(page, MARKUP);
  await sees(page.locator("#value pre"), MARKUP);
  await press(page, "bin\\xff");
  await sees(page.locator("#value td"), MARKUP);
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
  await page.getByRole("link", {name: "database 3"}).click();
  await sees(page, "2 GiB; above it, keys are evicted (allkeys-lru)");
  await page.goBack();
  await page.getByRole("link", {name: "pages"}).click();
  await sees(page, "1 MiB; above it, writes are refused");
  await visit(page, "Prompt");
  await enter(page, "SELECT 0");
}

async function checkLargeValues(page) {
  await visit(page, "Keys");
  await press(page, "large");
  await sees(page, "The first 64 KiB are shown");
  assert.equal(await page.getByRole("button", {name: "Edit"}).count(), 0);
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

async function checkCompletion(page) {
  const line = page.getByLabel("Command");
  await line.pressSequentially("hget");
  await sees(page.getByRole("option", {name: /^HGETALL/}), "All fields of a hash");
  await inspect(page, "completion");
  for (const key of ["ArrowDown", "ArrowDown", "Enter"]) await line.press(key);
  assert.equal(await line.inputValue(), "HGETALL ");
  for (const [typed, completed] of [["config resets", "config RESETSTAT "],
    ["set k v keep", "set k v KEEPTTL "], ["set keep", "set keep"], ["mult", "mult"]]) {
    await line.fill(typed);
    await line.press("Tab");
    assert.equal(await line.inputValue(), completed);
  }
  await line.fill("expire k");
  await sees(page.locator("#syntax"), "EXPIRE key seconds [NX | XX | GT | LT]");
  assert.match(await enter(page, "help hmget"), /^HMGET key field \.\.\.\n.*\n {2}Complexity: O/);
  assert.match(await enter(page, "HELP @list"), /^LINSERT key \(BEFORE \| AFTER\) pivot/m);
  assert.match(await enter(page, "HELP nothing"), /No command or group is named nothing/);
  await line.press("ArrowUp");
  assert.equal(await line.inputValue(), "HELP nothing");
}

async function checkLogin(page, login) {
  await logIn(page, "wrong");
  await sees(page, "Wrong user or password");
  await logIn(page, ...login);
  await sees(page, `${login[1]} (admin)`);
  await page.reload();
  await sees(page, `${login[1]} (admin)`);
  assert.equal(await page.evaluate(() => localStorage.length + document.cookie), "0");
}

// The page has the texts of the server's finding.
async function checkFinding(page, kind) {
  const shown = page.locator(`[data-kind=${kind}]`).first();
  await shown.waitFor();
  const finding = (await cluster.admin("health")).findings.find((each) => each.kind === kind);
  for (const field of ["severity", "impact", "advice", "command"]) {
    await sees(shown, finding[field]);
  }
}

async function checkLostNodes(page) {
  await visit(page, "Overview");
  await cluster.kill(2);
  await checkFinding(page, "node_down");
  await sees(page, "The figures of n3 are missing");
  await inspect(page, "node_down");
  await visit(page, "Nodes");
  await page.getByRole("link", {name: "n3", exact: true}).click();
  await sees(page.locator("dd"), /^\d+ s ago$/);
  await page.getByRole("row", {name: "n1 a – no answer"}).waitFor();
  await inspect(page, "lost_node");

  await cluster.kill(1);
  // A login must work without a quorum too.
  await press(page, "Log out");
  await page.getByLabel("Password").waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  await logIn(page, PASSWORD);
  await visit(page, "Overview");
  await sees(page.locator("#health"), "lost its quorum, and nothing can be read or written");
  await checkFinding(page, "no_quorum");
  await page.getByRole("img", {name: "Connections"}).waitFor();
  await inspect(page, "no_quorum");
  await visit(page, "Keyspaces");
  await page.getByRole("button", {name: "Create keyspace", disabled: true}).waitFor();
  await page.getByRole("row", {name: /^database 0 .* no quorum$/}).waitFor();
  await page.getByRole("row", {name: /^orders 16 consensus – /}).waitFor();
  await inspect(page, "no_quorum_keyspaces");
  await visit(page, "Shards");
  await sees(page, "own copy of the directory");
  await sees(page.locator("table"), "no leader");
  await sees(page, "2 shards · – ops/s");
  await inspect(page, "no_quorum_shards");
  await visit(page, "Nodes");
  await sees(page, `zone=${MARKUP}`);
  await inspect(page, "no_quorum_nodes");
  await cluster.kill(0);
  await sees(page, `${cluster.nodes[0].http} does not answer`);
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
    await checkLogin(page, await cluster.addExampleAdministrator());
    await sees(page, "The cluster is healthy");
    await checkDrain(page);
    await checkFailureAfterEscape(page);
    await checkActions(page);
    await checkNodePage(page);
    await checkKeys(page);
    await checkBackup(page);
    await checkConversion(page, cluster);
    await visit(page, "Replication");
    await sees(page, "This cluster is not paired");
    await checkLostNodes(page);
  },

  async keys() {
    await cluster.start(["a"], "secret");
    const page = await openConsole(browser, cluster.url, complaints);
    await logIn(page, ...await cluster.addExampleAdministrator());
    await checkKeyBrowser(page, cluster);
    await visit(page, "Prompt");
    await checkCompletion(page);
    await checkDefaultSplit(page, cluster);
  },

  async monitoring() {
    // The backups fail, because their directory would be inside a file.
    await cluster.start(["a"], "secret", () =>
      ["--backup-dir", join(cluster.folder, "password", "backups"), "--backup-every", "1h"]);
    const page = await openConsole(browser, cluster.url, complaints);
    await logIn(page, ...await cluster.addExampleAdministrator());
    await checkFiguresAgree(page, cluster);
    await checkMonitoring(page, cluster);
  },

  async replication() {
    const others = [new Cluster(), new Cluster()];
    try {
      await Promise.all([cluster, ...others].map((each) => each.start(["a"], "")));
      const page = await openConsole(browser, cluster.url, complaints);
      await checkReplication(page, cluster, ...others);
    } finally {
      await Promise.all(others.map((each) => each.end()));
    }
  },

  // A node without a password.
  async open() {
    const keys = ["--encryption-key-file", join(cluster.folder, "master.key")];
    execFileSync(ostraka(), ["key", "generate", ...keys]);
    await cluster.start(["a"], "", () => keys);
    const page = await openConsole(browser, cluster.url, complaints);
    await sees(page, "The cluster is healthy");
    await visit(page, "Keyspaces");
    await sees(page, "Actions need a login");
    assert.equal(await page.locator("main button").count(), 0);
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
    await checkPastedLines(page, cluster);
    await checkChoiceLasts(page, cluster);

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
    writeFileSync(users, ["user ann on >secret ~public:* +@all role=viewer",
      "user eve on >secret ~* +@all -set db=1 role=admin",
      "user bob on >secret %R~public:* ~own:* +@all -@dangerous -del role=admin\n"].join("\n"),
    {mode: 0o600});
    await cluster.start(["a"], "secret2", () => ["--aclfile", users]);
    await cluster.redis(0, ["MSET", "public:a", "1", "private:a", "2", "own:a", "3"]);
    await cluster.redis(1, ["SET", "hers", "4"]);
    const page = await openConsole(browser, cluster.url, complaints);
    await logIn(page, "secret", "ann");
    await visit(page, "Prompt");
    assert.equal(await enter(page, "GET public:a"), '"1"');
    assert.match(await enter(page, "GET private:a"), /NOPERM/);
    assert.match(await enter(page, "DEL public:a"), /needs the admin role/);
    assert.match(await enter(page, "HELP GET"), /^GET key/);
    await visit(page, "Keyspaces");
    await sees(page, "Actions need the admin role");
    assert.equal(await page.locator("main button").count(), 0);
    await checkRestrictedUsers(page);
    const authorization = `Basic ${btoa("ann:secret")}`;
    assert.equal((await cluster.fetch("admin/backup/create", "{}", {authorization})).status, 403);
  },

  async scale() {
    const page = await openConsole(browser, mock.url, complaints);
    const elements = () => page.locator("*").count();
    await sees(page, "1 shard without a leader");
    await sees(page, "17 more findings of this kind");
    await sees(page.locator(".finding"), MARKUP);
    await checkDayOfHistory(page);
    await sees(page, "99 of 100");
    await sees(page, "zone-11");  // that of the unreachable node
    await sees(page, "5 more zones");
    await inspect(page, "large_overview");
    await visit(page, "Nodes");
    await page.locator("[data-node=n100]").waitFor();
    assert.ok(await elements() < 4000);
    await inspect(page, "large_nodes");
    await visit(page, "Shards");
    await sees(page, "1–50 of 10,001");
    assert.equal(await page.locator("tbody td").first().textContent(), "7779");
    assert.ok(await elements() < 2000);
    await inspect(page, "large_shards");
    await page.locator("button.cell.hot").click();
    await until("the cell's shards are listed", async () =>
      await page.locator("tbody tr").count() === 21);
    await sees(page.locator("table"), MARKUP);
    await page.getByRole("searchbox").fill("node=n42");
    await sees(page, "1–50 of 301");
    await visit(page, "Replication");
    for (const lag of ["1.5 s", "84 ms", "230 ms"]) await sees(page, lag);
    await inspect(page, "replication");
    await checkFrozenNode(page, mock);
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
