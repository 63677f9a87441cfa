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
  const page = await openConsole(browser, cluster.url);
  await logIn(page, "screenshot");
  const start = Date.now();
  for (let key = 0; Date.now() - start < 58_000; await pause(100)) {
    const batch = 24 + Math.round(10 * Math.sin((Date.now() - start) / 6000));
    await cluster.redis(16, ...Array.from({length: batch}, (_, i) =>
      i % 3 === 0 ? ["SET", `order:${key++}`, "x".repeat(500)] : ["GET", `order:${key - i}`]));
  }
  await page.getByText("The cluster is healthy").waitFor();
  await page.screenshot({path: process.argv[2]});
} finally {
  await browser.close();
  await cluster.end();
}
