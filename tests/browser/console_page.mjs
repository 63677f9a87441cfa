// Drives the web console in a browser page.
import assert from "node:assert/strict";
import {join} from "node:path";

export const MARKUP = "<img src=x onerror=alert(1)><i>'&amp;";

// `complaints` collects exceptions, policy violations and requests to other origins.
export async function openConsole(browser, url, complaints = []) {
  const page = await browser.newPage({viewport: {width: 1280, height: 760}});
  page.setDefaultTimeout(60_000);
  page.on("pageerror", (error) => complaints.push(String(error.stack)));
  page.on("console", (message) => {
    if (!message.text().startsWith("Failed to load resource")) complaints.push(message.text());
  });
  page.on("request", (request) => {
    if (!request.url().startsWith(url)) complaints.push(`request to ${request.url()}`);
  });
  await page.goto(url);
  return page;
}

export async function logIn(page, password, user = "") {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.getByRole("button", {name: "Log in"}).click();
}

export const visit = (page, name) =>
  page.locator("nav").getByText(name, {exact: true}).click();
export const press = (scope, name) =>
  scope.getByRole("button", {name, exact: true}).first().click();
export const sees = (scope, text) => scope.getByText(text).first().waitFor();

export async function inspect(page, name, {fullPage = true} = {}) {
  assert.equal(await page.locator("main img, main i").count(), 0, "markup became elements");
  const folder = process.env.OSTRAKA_SCREENSHOTS;
  // After a syntax error, a browser silently drops the rest of the style sheet.
  assert.deepEqual(await page.locator(".chart path").evaluateAll(
    (paths) => paths.filter((path) => path.computedStyleMap().get("fill").toString() !== "none")
      .map(() => "a filled chart line")), []);
  if (folder) await page.screenshot({path: join(folder, `${name}.png`), fullPage});
}

export async function confirm(page, verb, command) {
  const dialog = page.locator("dialog");
  assert.match(await dialog.locator("code").textContent(), command);
  await press(dialog, verb);
  await dialog.waitFor({state: "detached"});
}

export async function enter(page, line) {
  await page.getByLabel("Command").fill(line);
  await page.keyboard.press("Enter");
  return page.locator(".transcript > div:last-child .reply").textContent();
}
