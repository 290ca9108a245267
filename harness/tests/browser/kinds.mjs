// Reads every kind of page of a run or a history: `node kinds.mjs PAGES MODULES`. `kinds.rs` writes
// the directory PAGES. Prints a line for each check, and exits with 1 if one failed.
/* global document */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";

import { canvasTexts, frame, openFile, run, text } from "./reader.mjs";

const pages = process.argv[2];
const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 390, height: 800 };
/** The most links of each kind that are followed on a page. */
const LINKS_MAX = 3;

const open = (name, viewport = WIDE, fragment = "") =>
  openFile(join(pages, `${name}.html`), { viewport }, fragment);
const box = (tab, selector) => tab.locator(selector).first().boundingBox();
const focused = (tab) => tab.evaluate(() => document.activeElement.id);

async function press(tab, ...keys) {
  for (const key of keys) await tab.keyboard.press(key);
  await frame(tab);
}

/** Follows a link as the keyboard does, even if it is collapsed. */
async function follow(tab, link) {
  await link.evaluate((link) => {
    for (let at = link.closest("details"); at; at = at.parentElement.closest("details")) {
      at.open = true;
    }
  });
  await link.press("Enter");
  await tab.waitForFunction(() => document.activeElement.id === "charts");
}

/** What must hold for every page. */
async function isUsable(name) {
  const tab = await open(name);
  for (const kind of ["op", "incident", "violation"]) {
    const links = await tab.locator(`a[href^="#${kind}="]`).all();
    for (const link of links.slice(0, LINKS_MAX)) {
      await follow(tab, link);
      const [, number] = (await link.getAttribute("href")).split("=");
      assert.match(await text(tab, "#selected"), RegExp(`^${kind}\\w* ${number}( ·| of|$)`, "i"));
    }
  }
  await tab.focus("#charts");
  await press(tab, "0", "+", "ArrowRight", "n", "]", "j", "l", "Escape");
  const words = [await tab.innerText("main"), ...(await canvasTexts(tab, "axis"))];
  assert.doesNotMatch(words.join(" "), /\b(NaN|Infinity|undefined)\b/);

  await tab.setViewportSize(NARROW);
  await frame(tab);
  const width = await tab.locator("html").evaluate(({ scrollWidth }) => scrollWidth);
  assert(width <= NARROW.width, `the page is ${width} pixels wide`);
}

const checks = {
  async "a pass says on its first screen what was tested and what was not"() {
    const tab = await open("pass", NARROW);
    assert.match(await text(tab, "header"), /tested: .*3 simulated nodes.*open: no partition/);
    const { y, height } = await box(tab, "header");
    assert(y + height <= NARROW.height);
  },
  async "an outage is shown from its beginning, and no success is wrong"() {
    const tab = await open("outage", WIDE, "#violation=1");
    const proof = await tab.locator(".violation").first().textContent();
    const [, began] = /The outage began at ([\d.]+) s, during f1/.exec(proof);
    assert(proof.includes(`The cluster at ${began} s`), proof);
    const [, logs] = /^Logs at ([\d.]+) s/.exec(await text(tab, "#logs-title"));
    assert(Math.abs(logs - began) < 0.001, logs);
    assert.equal(await tab.locator(".bar.wrong").count(), 0);
  },
  async "a history without times shows its lines, and neither times nor rates"() {
    const tab = await open("without-times");
    assert.doesNotMatch(await tab.innerText("main"), /\d (s|ms|ns)\b|per second|latenc/i);
    assert.match(await tab.innerText(".violation"), /stale read at line 6.*lines 5 to 6, ok/s);
    assert.deepEqual((await canvasTexts(tab, "axis")).slice(-3), ["5", "6", "line"]);
    await follow(tab, tab.locator(".violation a[href^='#op=']").last());
    assert.match(await text(tab, "#selected"), /^Operation 2 · read → 1 .* ok at line 6$/);
  },
  async "a history on one line shows the order of its events"() {
    const tab = await open("one-line");
    assert.match(await tab.innerText(".violation"), /events 5 to 6, ok/);
  },
  async "rows have the names of the processes that they show"() {
    const tab = await open("timeouts");
    assert.deepEqual((await canvasTexts(tab, "operations")).slice(-3), ["p0, …", "p9", "p18"]);
    await tab.goto(`${tab.url()}#op=1`);
    assert.deepEqual((await canvasTexts(tab, "operations")).slice(-3), ["p1", "p9", "p18"]);
  },
  async "the name of a fault is shortened before the next one"() {
    const tab = await open("many-faults");
    const names = await tab.locator("#kinds figure:first-child .fault-name").evaluateAll((all) =>
      all.map((name) => [name.getBoundingClientRect().toJSON(), name.scrollWidth]),
    );
    assert(names.some(([{ width }, whole]) => width < whole), "no name is too long");
    names.slice(1).forEach(([{ left }], i) => assert(names[i][0].right < left + 1));
  },
  async "the search knows the words of the page, and takes a name for a name"() {
    const tab = await open("timeouts");
    const counts = {
      failed: 2, fail: 2, unknown: 2, "outcome unknown": 2, "process 18": 2, p18: 2, p1: 1,
      "n3 failed": 1, "node n3": 2, try: 1, "key not found": 1, "write 3": 1, constructor: 0,
    };
    for (const [search, count] of Object.entries(counts)) {
      await tab.fill("#search", search);
      assert.equal(parseInt(await text(tab, "#found")), count, search);
    }
  },
  async "the logs cover no operation, and follow the selection"() {
    for (const viewport of [WIDE, NARROW]) {
      const tab = await open("outage", viewport, "#violation=1");
      await frame(tab);
      const rows = await box(tab, "#rows");
      assert((await box(tab, "#logs-panel")).y >= rows.y + rows.height);
      await press(tab, "]", "]", "]");
      const [, invoked] = /· ([\d.]+ s),/.exec(await text(tab, "#selected"));
      assert.equal(await text(tab, "#logs-title"), `Logs at ${invoked}`);
    }
  },
  async "the keyboard reaches violations, operations and logs, and the address follows"() {
    const tab = await open("outage");
    await tab.locator("#next").press("Enter");
    assert.match(tab.url(), /#violation=1$/);
    await follow(tab, tab.getByText("Show on the timeline").first());
    const addresses = new Set();
    for (const key of ["0", "]", "]", "j"]) {
      await press(tab, key);
      addresses.add(tab.url());
    }
    assert.equal(addresses.size, 4);
    await press(tab, "l");
    assert.equal(await focused(tab), "logs-scroller");
    await tab.locator("#logs-filter").pressSequentially("n1");
    assert.equal(await tab.inputValue("#logs-filter"), "n1");
    await press(tab, "Escape");
    assert.equal(await focused(tab), "charts");
    assert.equal(await tab.locator("#logs-panel").isVisible(), false);
  },
};

for (const file of readdirSync(pages).filter((file) => file.endsWith(".html"))) {
  checks[`${file} is usable`] = () => isUsable(file.slice(0, -".html".length));
}
await run(checks);
