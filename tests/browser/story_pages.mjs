// Tests how pages present a run: the opening position, folds, logs, pictures and static sites.
import assert from "node:assert/strict";
import {execFileSync} from "node:child_process";
import {join} from "node:path";
import {ostraka, verdictOf} from "./harness.mjs";
import {publish} from "./published.mjs";

const CRASH = "protocol=raft&scenario=leader_crash";

// Whether the element is between the process headers and the bottom of the stage.
const isInSight = (locator) => locator.evaluate((it) => {
  const {top, bottom} = it.getBoundingClientRect();
  return top >= document.getElementById("heads").getBoundingClientRect().bottom &&
    bottom <= document.getElementById("stage").getBoundingClientRect().bottom;
});

const heightOf = async (page) => Number(await page.locator("svg.dg").getAttribute("height"));

export async function opensWhereDecided(world) {
  const page = await world.run(CRASH);
  assert.ok(await isInSight(page.locator(".dg-text-crash")));
  assert.equal(await page.locator(".heads-time").textContent(), "400 ms");
  assert.equal(await page.locator(".head").first().getAttribute("data-status"), "down");
  const broken = await world.run("protocol=raft&scenario=stale_read");
  assert.ok(await isInSight(broken.locator(".dg-group:not(.dg-future) .dg-proof").last()));
  const plain = await world.run("protocol=basic_paxos&scenario=one_proposer");
  assert.equal(await plain.locator(".heads-time").textContent(), "0 ms");
  const ended = await world.run(CRASH + "&t=end");
  assert.equal(await ended.locator(".heads-time").textContent(), "4.00 s");
  assert.ok(await isInSight(ended.locator(".dg-cursor rect")));
}

export async function foldsOpenAndClose(world) {
  const page = await world.run(CRASH + "&t=end");
  const folded = await heightOf(page);
  assert.match(await page.locator(".dg-gap").last().textContent(), /^\+[\d.]+ m?s$/);
  await page.locator(".dg-fold", {hasText: "heartbeats"}).last().click();
  const one = await heightOf(page);
  await page.keyboard.press("h");
  const all = await heightOf(page);
  assert.ok(folded < one && one < all && folded < all / 2, `${folded}, ${one}, ${all}`);
  assert.equal(await page.locator(".dg-fold").count(), 0);
  assert.ok(await isInSight(page.locator(".dg-cursor rect")));
  await page.locator("#unfold[aria-pressed=true]").click();
  assert.equal(await heightOf(page), folded);
}

export async function logsAreCells(world) {
  const query = "protocol=raft&scenario=partition_old_leader";
  const {events} = await world.get("api/run?" + query);
  const cut = events.find((event) => event.log?.cut_from);
  const cellsAt = async (time) => {
    const page = await world.run(`${query}&t=${time}`);
    assert.ok(await isInSight(page.locator(".dg-cell-cut")));
    return page.locator(".head").first().locator(".cell").evaluateAll((cells) =>
      cells.map((cell) => `${cell.classList[1]} ${cell.textContent}`));
  };
  assert.deepEqual(await cellsAt(cut.time - 1),
    ["cell-committed 1", "cell-committed 1x", "cell-stored 1lonely"]);
  assert.equal((await cellsAt(cut.time)).at(-1), "cell-cut 1lonely");
}

async function picturesIn(page) {
  await page.locator(".card").first().waitFor();
  return page.locator(".card img").evaluateAll((images) => Promise.all(images.map((image) => {
    image.loading = "eager";
    return image.decode();
  })).then((decoded) => decoded.length));
}

export async function startShowsEachProtocol(world) {
  const page = await world.page();
  await page.goto(world.url);
  assert.equal(await picturesIn(page), (await world.get("api/protocols")).protocols.length);
  assert.deepEqual(await page.locator(".legend .tag").allTextContents(), ["fails", "holds"]);
}

async function visitSite(world, url, link, markup) {
  const page = await world.page();
  await page.goto(url);
  assert.equal(await picturesIn(page), 2);
  assert.deepEqual(await page.locator(".card li").allTextContents(),
    ["leader crash", `no capture seed 7, ${markup}`]);
  await page.getByRole("link", {name: "leader crash"}).click();
  await page.locator(".dg-text-crash").waitFor();
  await page.keyboard.press("End");
  await page.waitForURL(/t=end/);
  await page.locator("#views").getByText("About").click();
  await page.locator("#about h2", {hasText: "Raft"}).waitFor();
  await page.goto(url + "index.html" + link);
  assert.equal(await verdictOf(page, "attack"), "held");
  assert.equal(await page.locator(".changes code").textContent(), markup);
  assert.equal(await page.locator("#changes b").count(), 0);
  assert.ok(await page.locator("#changes input").count() === 0, "nothing can be changed");
  await page.goto(url + "?protocol=raft&scenario=election");
  await page.getByRole("alert").filter({hasText: "not among the runs"}).waitFor();
  await page.getByRole("button", {name: "All protocols"}).click();
  await page.locator(".card").first().waitFor();
  assert.deepEqual(world.requests.filter((it) => !it.startsWith(url) && !it.startsWith("data:")),
    []);
}

export async function siteWorksUnderAPath(world) {
  const markup = "drop a.b.<b>order</b>.1";
  const link = `?protocol=two_generals&scenario=no_capture&seed=7&do=${encodeURIComponent(markup)}`;
  execFileSync(ostraka(), ["lab", "export", "--site", join(world.folder, "course", "week3"),
    "raft/leader_crash", world.url + link]);
  const server = await publish(world.folder);
  world.requests = [];
  try {
    await visitSite(world, server.url + "course/week3/", link, markup);
  } finally {
    server.stop();
  }
}
