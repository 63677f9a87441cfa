// Whether the viewer's main results can be read: verdicts, and the shards of each node.
import assert from "node:assert/strict";

// The texts of those elements that are hidden or do not fit into their own box.
const clipped = (locator) => locator.evaluateAll((all) => all.filter((it) =>
  !it.checkVisibility() || it.scrollWidth > it.clientWidth + 1).map((it) => it.textContent));

// Whether the last of these elements ends within the box of the element `frame`.
const endsWithin = (locator, frame) => locator.last().evaluate((it, selector) =>
  it.getBoundingClientRect().bottom <= it.closest(selector).getBoundingClientRect().bottom + 1,
frame);

// What distinguishes an element for a reader who sees no colours.
const shapeOf = (locator) => locator.first().evaluate((it) => {
  const {borderStyle, borderRadius} = getComputedStyle(it);
  return [borderStyle, borderRadius, getComputedStyle(it, "::before").content].join(" ");
});

export async function verdictsAreComplete(world) {
  const page = await world.run("protocol=raft&scenario=stale_read");
  for (const [width, height] of [[1280, 720], [1000, 600], [380, 760]]) {
    await page.setViewportSize({width, height});
    assert.deepEqual(await clipped(page.locator("#verdicts p")), [], `at ${width} pixels`);
    assert.ok(await endsWithin(page.locator(".verdict"), ".pane"), `at ${width} pixels`);
    if (width === 1280) assert.ok(await endsWithin(page.locator(".verdict"), "#side"));
  }
}

export async function passAndFailDiffer(world) {
  const shapes = [];
  for (const [scenario, summary, verdict] of [
    ["one_proposer", /^✓ Passed: 4 of 4 held$/, "held"],
    ["forgetful_acceptor", /^✕ Failed: \d of 4 violated$/, "violated"],
    ["duel", /^\? Undecided: 1 of 4 open$/, "open"]]) {
    const page = await world.run(`protocol=basic_paxos&scenario=${scenario}`);
    assert.match(await page.locator(".outcome").textContent(), summary);
    assert.equal(await page.locator(".verdict .word").first().textContent(), verdict);
    shapes.push(await shapeOf(page.locator(".verdict")));
  }
  assert.equal(new Set(shapes).size, 3, shapes.join("; "));
  const start = await world.page();
  await start.goto(world.url);
  assert.notEqual(await shapeOf(start.locator(".card .tag", {hasText: "fails"})),
    await shapeOf(start.locator(".card .tag", {hasText: "holds"})));
}

async function assertHeadsReadable(page) {
  assert.deepEqual(await clipped(page.locator("#heads .state-line")), []);
  for (const head of await page.locator(".head").all()) {
    assert.ok(await endsWithin(head, "#heads"));
  }
}

export async function shardsOpenAtTheSplit(world) {
  const page = await world.run("protocol=shards&scenario=split_and_move");
  assert.match(await page.locator(".heads-time").textContent(), /^2\.\d\d s$/);
  for (const place of [0, 1, 2]) {
    const lines = await page.locator(".head").nth(place)
      .locator(".state-line", {hasText: "shard"}).allTextContents();
    assert.deepEqual(lines.map((line) => line.replace(/leader|follower/, "ROLE")),
      ["shard 2 ROLE, keys < register5", "shard 3 ROLE, keys ≥ register5"]);
  }
  await assertHeadsReadable(page);
  const labels = await page.locator(".dg-text-output").allTextContents();
  assert.ok(labels.length > 0 && !labels.join().includes("…"), labels.join("; "));

  const query = "protocol=transactions&scenario=dies_after_decision";
  const {events} = await world.get("api/run?" + query);
  const prepared = events.find((event) => event.text?.includes("intent on bob"));
  const payment = await world.run(`${query}&t=${prepared.time}`);
  await payment.locator(".state-line", {hasText: "b ≤ keys < c, intent on bob"}).first().waitFor();
  await assertHeadsReadable(payment);
}

export async function mistakesKeepTheRun(world) {
  const page = await world.run("protocol=shards&utm_source=x&do=crash+n4+at+4000ms");
  const verdict = page.locator('[data-property="whole"]');
  await verdict.getByText(/^shard 3 .* not 3 voters$/).waitFor();
  assert.doesNotMatch(await verdict.innerText(), /applied/);
  await verdict.getByText("Details").click();
  assert.match(await verdict.innerText(), /applied/);

  const box = page.locator("#changes input");
  await box.fill("restrat <i>n4 at 4500ms");
  await box.press("Enter");
  await page.locator("#changes").getByRole("alert").getByText("restrat <i>n4").waitFor();
  assert.equal(await box.inputValue(), "restrat <i>n4 at 4500ms");
  assert.equal(new URL(page.url()).searchParams.get("do"), "crash n4 at 4000ms");
  await box.fill("restart n4 at 4500ms");
  await box.press("Enter");
  await page.getByRole("button", {name: "Remove: restart n4 at 4500ms"}).waitFor();

  // With two acceptors, the change names a process that does not exist.
  const other = await world.run("protocol=basic_paxos&scenario=one_proposer&do=crash+a3+at+5ms");
  await other.locator("#parameters").click();
  await other.locator("#parameter-acceptors").fill("2");
  await other.locator("#dialog").getByRole("button", {name: "Run"}).click();
  await other.locator("#dialog").getByRole("alert").getByText("a3").waitFor();
  assert.ok(await other.locator("svg.dg").isVisible());
  // The browser logs each status 400 response.
  world.complaints = world.complaints.filter((text) => !text.includes("status of 400"));
}
