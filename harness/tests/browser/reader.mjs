// What the checks of pages share: a browser, tabs that note every error, and the list of results.
/* global CanvasRenderingContext2D, requestAnimationFrame */

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

/** Loads playwright-core and axe-core from the directory that the last argument names. */
export const require = createRequire(`${process.argv.at(-1)}/`);

const browser = await require("playwright-core").chromium.launch({
  executablePath: process.env.FAULTLINE_BROWSER ?? "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-gpu"],
});

/** The errors and the requests of all tabs of the current check. */
const problems = [];

/** Opens a file without a network, and waits for its timeline. */
export async function openFile(file, options = {}, fragment = "") {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
  await context.setOffline(true);
  await context.addInitScript(noteCanvasTexts);
  const tab = await context.newPage();
  tab.on("pageerror", (error) => problems.push(String(error)));
  tab.on("console", (message) => message.type() === "error" && problems.push(message.text()));
  tab.on("request", (request) => request.url().startsWith("file:") || problems.push(request.url()));
  await tab.goto(pathToFileURL(file).href + fragment);
  if (options.javaScriptEnabled !== false) await tab.waitForSelector("#timeline:not([hidden])");
  return tab;
}

export const text = (tab, selector) => tab.locator(selector).textContent();

/** Waits until the next frame is drawn. */
export const frame = (tab) =>
  tab.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))));

/** Lists what is written on a canvas. */
export async function canvasTexts(tab, id) {
  await frame(tab);
  return tab.locator(`#${id}`).evaluate((canvas) => canvas.texts ?? []);
}

/** Runs the checks and prints a line for each. One also fails by any error or request of a page. */
export async function run(checks) {
  for (const [name, check] of Object.entries(checks)) {
    try {
      await check();
      assert.deepEqual(problems, []);
      console.log(`ok: ${name}`);
    } catch (error) {
      console.log(`FAILED: ${name}: ${error.message} ${problems.join("; ")}`);
      process.exitCode = 1;
    }
    await Promise.all(browser.contexts().map((context) => context.close()));
    problems.length = 0;
  }
  await browser.close();
}

/** Runs in a page. Gives each canvas the list of the texts on it. */
function noteCanvasTexts() {
  const { prototype } = CanvasRenderingContext2D;
  const { clearRect, fillText } = prototype;
  prototype.clearRect = function (...area) {
    this.canvas.texts = [];
    clearRect.apply(this, area);
  };
  prototype.fillText = function (text, ...place) {
    this.canvas.texts.push(String(text));
    fillText.call(this, text, ...place);
  };
}
