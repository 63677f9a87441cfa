// Checks of the web console's prompt, for console_test.mjs.
import assert from "node:assert/strict";
import {textOf} from "../../web/console/resp.js";
import {enter, inspect, press, sees, visit} from "./console_page.mjs";

async function paste(page, ...lines) {
  await page.getByLabel("Command").focus();
  await page.keyboard.insertText(lines.join("\r\n"));
  await page.keyboard.press("Enter");
}

export async function checkPastedLines(page, cluster) {
  await cluster.redis(0, ["MSET", "tmp", "1", "important", "precious"]);
  await visit(page, "Prompt");
  const transcript = page.locator(".transcript");
  await paste(page, "DEL tmp", "", "GET important", "");
  await sees(transcript, '"precious"');
  assert.deepEqual(await cluster.redis(0, ["EXISTS", "tmp"]), [0n]);

  for (const [first, reply] of [["SELECT 999", "out of range"], ["MULTI", "lasting connection"],
    ['SET k "a', "unbalanced"], ["FLUSHDB", "cancelled"]]) {
    await paste(page, first, "DEL important");
    if (first === "FLUSHDB") await press(page.locator("dialog"), "Cancel");
    await sees(transcript, new RegExp(`${reply}.*\\sNot run: 1 later line`));
  }
  await paste(page, "SELECT 5", "FLUSHDB", "SET after flush", "SELECT 0", "ECHO end");
  await press(page.locator("dialog"), "Run FLUSHDB");
  await sees(transcript, '"end"');
  assert.equal(textOf(await cluster.redis(5, ["GET", "after"])), "flush");
  assert.equal(textOf(await cluster.redis(0, ["GET", "important"])), "precious");
  await page.keyboard.insertText("GET a\nGET b");
  await inspect(page, "pasted_lines");
  await page.getByLabel("Command").fill("");
}

export async function checkChoiceLasts(page, cluster) {
  await visit(page, "Prompt");
  await page.getByLabel("Keyspace").selectOption("database 6");
  assert.equal(await enter(page, "SET place six"), "OK");
  await visit(page, "Keys");
  await page.getByLabel("Pattern").waitFor();
  await visit(page, "Prompt");
  await sees(page.locator(".transcript"), "[6]> SET place six");
  assert.match(await enter(page, "SELECT 999"), /out of range/);
  assert.match(await enter(page, "SELECT six"), /needs the number/);
  assert.equal(await enter(page, "GET place"), '"six"');
  await page.reload();
  assert.equal(await enter(page, "APPEND place !"), "(integer) 4");
  assert.equal(textOf(await cluster.redis(6, ["GET", "place"])), "six!");
  assert.equal(await enter(page, "SELECT 0"), "OK");
}
