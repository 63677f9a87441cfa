// Tests how the viewer loads and shows simulator runs.
import assert from "node:assert/strict";
import {spawnSync} from "node:child_process";
import {join} from "node:path";
import {ostraka, verdictOf} from "./harness.mjs";

// Writes the --trace file of a simulator run that catches a planted bug.
export function simulate(folder, ending) {
  const path = join(folder, "sim." + ending);
  const ended = spawnSync(ostraka(), ["sim", "--scenario", "raft_old_term_commit", "--plant",
    "raft:commit_any_term", "--trace", path]);
  assert.equal(ended.status, 1, "the bug is found");
  return path;
}

export async function showsViolation(page) {
  await page.locator("svg.dg").waitFor();
  assert.equal(await page.locator("#heads .head").count(), 5);
  assert.ok(await page.locator("#heads .cell-committed").count() > 0, "logs are cells");
  assert.ok(await page.locator(".dg-message").count() > 20);
  assert.equal(await verdictOf(page, "safety"), "violated");
  await page.locator('[data-property="safety"]', {hasText: "a quorum has"}).waitFor();
  await page.locator("#changes", {hasText: "ostraka sim --scenario raft_old_term_commit --seed 1 " +
    "--plant raft:commit_any_term"}).waitFor();
  await page.keyboard.press("Home");
  assert.equal(await page.locator("#cursor").inputValue(), "0");
  await page.locator('[data-property="safety"]').getByRole("button").click();
  assert.ok(await page.locator(".dg-proof").count() >= 1, "the counter-example is ringed");
  await page.locator(".dg-text-proof", {hasText: "violation"}).waitFor();
  await page.keyboard.press("Home");
  await page.locator("#speed").selectOption("8");
  await page.locator("#play").click();
  await page.waitForFunction(() => document.querySelectorAll(".dg-flight circle").length > 0);
  await page.locator("#play", {hasText: "Pause"}).click();
  const before = Number(await page.locator("#cursor").inputValue());
  assert.ok(before > 0);
  await page.keyboard.press("ArrowRight");
  assert.ok(Number(await page.locator("#cursor").inputValue()) > before);
}

// Drags and drops a file onto the page.
export async function letFall(page, name, text) {
  const files = await page.evaluateHandle(([fileName, content]) => {
    const transfer = new DataTransfer();
    if (fileName) transfer.items.add(new File([content], fileName));
    else transfer.setData("text/plain", content);
    return transfer;
  }, [name, text]);
  await page.dispatchEvent("#body", "dragover", {dataTransfer: files});
  await page.dispatchEvent("#body", "drop", {dataTransfer: files});
}
