// Saves a picture of the console of a healthy cluster under load: console_screenshot.mjs FILE.
import {setTimeout as pause} from "node:timers/promises";
import {Cluster} from "./console_cluster.mjs";
import {logIn, openConsole} from "./console_page.mjs";
import {launchBrowser} from "./harness.mjs";

const browser = await launchBrowser();
const cluster = new Cluster();
try {
  await cluster.start(["eu-1a", "eu-1b", "eu-1c"], "screenshot");
  await cluster.admin("keyspace/create", {name: "orders", database: 16});
  await cluster.admin("keyspace/create", {name: "sessions", database: 17, shards: 3});
  await cluster.redis(0, ["SET", "motd", "hello"]);
  // Long enough to fill the charts.
  const start = Date.now();
  for (let key = 0, round = 0; Date.now() - start < 600_000; round++, await pause(500)) {
    const wave = (seconds) => Math.sin((Date.now() - start) / 1000 / seconds);
    if (round % 40 === 0) await cluster.connect(16 + round / 40 % 2);
    await cluster.redis(16, ...Array.from({length: 120 + 50 * wave(50) + 10 * wave(7)}, (_, i) =>
      i % 10 === 0 ? ["SET", `order:${key++}`, "x".repeat(500)] : ["GET", `order:${key - i}`]));
    await cluster.redis(17, ...Array.from({length: 40 + 15 * wave(23)}, (_, i) =>
      ["GET", `session:${i}`]));
    await cluster.redis(0, ...Array.from({length: 10}, () => ["GET", "motd"]));
  }
  const page = await openConsole(browser, cluster.url);
  await logIn(page, "screenshot");
  await page.getByText("The cluster is healthy").waitFor();
  await page.getByRole("img", {name: "Connections"}).waitFor();
  await page.getByText("3 of 3").waitFor();
  await page.screenshot({path: process.argv[2]});
} finally {
  await browser.close();
  await cluster.end();
}
