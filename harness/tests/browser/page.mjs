// Uses a report page in a real browser, as a reader does: `node page.mjs PAGE MODULES`. PAGE is a
// report with a violation, MODULES the folder where playwright-core and axe-core are installed.
// Prints a line for each check. Exit 1 if one failed.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { frame, openFile, require, run, text } from "./reader.mjs";

const axe = readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");
const scripts = new URL("../../results/src/report/html/script/", import.meta.url);

const open = (options, fragment) => openFile(process.argv[2], options, fragment);
const picture = (tab, id) => tab.evaluate((id) => document.getElementById(id).toDataURL(), id);
/** Does something that must change what a canvas shows. */
async function changes(tab, id, act) {
  const before = await picture(tab, id);
  await act();
  await frame(tab);
  assert.notEqual(await picture(tab, id), before, `${id} did not change`);
}

const checks = {
  async "draws every chart from disk, without network or errors"() {
    const tab = await open();
    for (const id of ["operations", "latency", "rate", "copies", "roles", "messages"]) {
      const colours = await tab.evaluate((id) => {
        const canvas = document.getElementById(id);
        const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
        return new Set(new Uint32Array(data.buffer)).size;
      }, id);
      assert(colours > 3, `${id} is empty`);
    }
    assert.equal(await tab.locator("#static").isVisible(), false);
  },
  async "zooms and moves by keyboard, wheel and drag"() {
    const tab = await open();
    await tab.focus("#charts");
    for (const key of ["+", "+", "ArrowRight", "-", "0"]) {
      await changes(tab, "axis", () => tab.keyboard.press(key));
    }
    await tab.hover("#operations");
    await tab.keyboard.down("Control");
    await changes(tab, "axis", () => tab.mouse.wheel(0, -600));
    await tab.keyboard.up("Control");
    await changes(tab, "axis", async () => {
      await tab.mouse.down();
      await tab.mouse.move(500, 400, { steps: 3 });
      await tab.mouse.up();
    });
  },
  async "filters by a search and groups by node and key"() {
    const tab = await open();
    await changes(tab, "operations", () => tab.fill("#search", "write k1"));
    assert.match(await text(tab, "#found"), /^\d+ operations found$/);
    await tab.fill("#search", "no-such-thing");
    assert.equal(await text(tab, "#found"), "0 operations found");
    await tab.fill("#search", "");
    for (const group of ["node", "key"]) {
      await changes(tab, "operations", () => tab.selectOption("#group", group));
    }
  },
  async "tells on how many disks a write was when it was acknowledged"() {
    const tab = await open({}, "#op=3");
    assert.match(await text(tab, "#selected"), /durable on 2 of 3 disks when acknowledged$/);
  },
  async "follows a deep link to an operation"() {
    const tab = await open({}, "#op=2");
    assert.match(await text(tab, "#selected"), /^Operation 2 · read → 1 of k1 · process 2 on n3 · /);
    await tab.keyboard.press("]");
    assert.match(tab.url(), /#op=6$/);
  },
  async "shows the violation in words and in the timeline"() {
    const tab = await open();
    const violation = tab.locator(".violation").first();
    assert.match(await violation.textContent(), /stale read/);
    assert.match(await violation.textContent(), /at 0\.288 s.*The next one was f1/s);
    await changes(tab, "operations", () => tab.click("#next"));
    assert.match(await text(tab, "#selected"), /^Violation 1 of \d+, .*stale read/);
    await violation.locator("a[href^='#op=']").first().click();
    assert.match(await text(tab, "#selected"), /^Operation \d+ · /);
  },
  async "shows the logs at an incident, a violation and a moment"() {
    const tab = await open();
    await tab.click("#incidents a");
    assert.match(await text(tab, "#logs-lines .here"), /incident 1 begins/);
    await tab.click("#logs-close");
    await tab.locator("a[href^='#violation=']").first().click();
    await tab.waitForSelector("#logs-lines .here.wrong");
    const title = await text(tab, "#logs-title");
    await tab.click("#axis", { position: { x: 100, y: 10 } });
    assert.notEqual(await text(tab, "#logs-title"), title);
    await tab.fill("#logs-filter", "no-such-thing");
    assert.equal(await tab.locator("#logs-lines .plain, #logs-lines .marked").count(), 0);
  },
  async "shows messages of one type"() {
    const tab = await open();
    await changes(tab, "messages", () => tab.selectOption("#kind", "heartbeat"));
  },
  "finds the messages that can have led to a violation"() {
    const script = ["data", "messages"].map((name) => readFileSync(new URL(`${name}.js`, scripts)));
    const Messages = new Function(`${script.join("")}; return Messages;`)();
    // n1 tells n2 at 5, and n2 tells n3 at 9, where an operation ends at 10. The others come too
    // late, are lost, or reach nobody who matters.
    const messages = {
      rows: 6, time: [5, 6, 7, 8, 9, 12], travelled: [1, 0, 0, 0, 2, 0],
      from: [1, 1, 3, 1, 2, 1], to: [2, 3, 1, 2, 3, 3], fate: [0, 1, 0, 0, 0, 0],
    };
    const recording = {
      messages, messageNames: { node: ["n1", "n2", "n3"], fate: ["dropped"] },
      operations: { node: [1], ended: [10] }, names: { node: ["n3"] },
    };
    const shown = Object.assign(Object.create(Messages.prototype), { view: { recording } });
    shown.explain([0]);
    assert.deepEqual([...shown.causes], [1, 0, 0, 0, 1, 0]);
  },
  "leaves out the messages of final reads unless the window is within them"() {
    const script = ["data", "messages"].map((name) => readFileSync(new URL(`${name}.js`, scripts)));
    const Messages = new Function(`${script.join("")}; return Messages;`)();
    const recording = { messages: { time: [1, 4, 6, 8] }, phases: [["final-reads", 5]] };
    const shown = (from) =>
      Object.assign(Object.create(Messages.prototype), { view: { recording, from, to: 9 }, kind: 0 }).shown();
    assert.deepEqual([shown(0), shown(5)], [[0, 1], [2, 3]]);
  },
  async "draws a message that passed at once unlike a delayed one"() {
    const tab = await open();
    const fates = await tab.evaluate(`(async () => {
      ${readFileSync(new URL("data.js", scripts))}
      const { messages } = await unpack(document.getElementById("recording").textContent);
      return [...messages.fate.slice(0, 3)];
    })()`);
    assert.deepEqual(fates, [1, 2, 0]);
  },
  async "tells the essentials without script"() {
    const tab = await open({ javaScriptEnabled: false });
    assert.equal(await tab.locator("#static svg").first().isVisible(), true);
    assert.equal(await tab.locator("#timeline").isVisible(), false);
    assert.match(await text(tab, "header"), /FAIL/);
    const copies = tab.locator("figure", { hasText: "Disks on which each write was durable" });
    assert.match(await copies.textContent(), /on 1: 1on 2: 19/);
    assert.match(await copies.locator(".too-few").getAttribute("d"), /^M/);
  },
  async "fits a phone without scrolling sideways"() {
    for (const javaScriptEnabled of [true, false]) {
      const tab = await open({ viewport: { width: 390, height: 800 }, javaScriptEnabled });
      const wide = await tab.locator("html").evaluate(({ scrollWidth }) => scrollWidth);
      assert(wide <= 390, `the page is ${wide} pixels wide`);
    }
  },
  async "has no serious problem of accessibility"() {
    for (const colorScheme of ["light", "dark"]) {
      const tab = await open({ colorScheme });
      await tab.evaluate(() => document.querySelectorAll("details").forEach((d) => (d.open = true)));
      await tab.evaluate(axe);
      const { violations } = await tab.evaluate("axe.run()");
      const serious = violations.filter(({ impact }) => /serious|critical/.test(impact));
      const told = serious.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(" ")}`);
      assert.deepEqual(told, []);
    }
  },
};

await run(checks);
