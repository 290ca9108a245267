// Uses `faultline serve` in a real browser, as a reader does: `node served.mjs FAULTLINE MODULES`.
// The working directory has the results that `served.rs` records. Prints a line for each check, and
// exits with 1 if one failed. Any error in the console fails a check.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const [faultline, modules] = process.argv.slice(2);
const require = createRequire(`${modules}/`);
const { chromium } = require("playwright-core");
const axe = readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");

const server = spawn(faultline, ["serve", "--listen", "127.0.0.1:0"], {
  env: { ...process.env, FAULTLINE_TOKEN: undefined },
  stdio: ["ignore", "pipe", "inherit"],
});
process.on("exit", () => server.kill());
const [root] = /http:\S+/.exec(await once(server.stdout, "data"));

const browser = await chromium.launch({
  executablePath: process.env.FAULTLINE_BROWSER ?? "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-gpu"],
});

/** Opens a tab as narrow as a phone. Its `errors` are those of the console. */
async function newTab() {
  const tab = await browser.newPage({ viewport: { width: 390, height: 800 } });
  // The limit only ends a check that hangs.
  tab.setDefaultTimeout(120000);
  tab.errors = [];
  tab.on("pageerror", (error) => tab.errors.push(String(error)));
  tab.on("console", (message) => message.type() === "error" && tab.errors.push(message.text()));
  return tab;
}

/** Requires the errors that a check has provoked, and forgets them. */
function expectErrors(tab, pattern) {
  assert(tab.errors.some((error) => pattern.test(error)), `no error matches ${pattern}`);
  tab.errors = tab.errors.filter((error) => !pattern.test(error));
}

/** Returns the name of the run of a workload. */
function runOf(workload) {
  return readdirSync("runs").find((name) => name.startsWith(`${workload}-`));
}

/** Returns the cells of the row with this name. */
function cells(tab, name) {
  const row = tab.locator("tr", { has: tab.getByRole("rowheader", { name, exact: true }) });
  return row.locator("td").allTextContents();
}

function heading(tab) {
  return tab.locator("h1").textContent();
}

/** Moves the focus to an element with the Tab key alone, and presses a key there. */
async function press(tab, element, key) {
  for (let presses = 0; !(await element.evaluate((it) => it.matches(":focus"))); presses++) {
    assert(presses < 300, `the keyboard does not reach ${element}`);
    await tab.keyboard.press("Tab");
  }
  await tab.keyboard.press(key);
}

/** Follows a link or submits a form with the keyboard. */
async function follow(tab, element) {
  await Promise.all([tab.waitForEvent("load"), press(tab, element, "Enter")]);
}

function link(tab, name) {
  return tab.getByRole("link", { name }).first();
}

/** Returns the addresses that a page links to. */
async function targets(tab) {
  const links = await tab.locator("a[href]").evaluateAll((all) => all.map((it) => it.href));
  return links.map((address) => address.split("#")[0]);
}

const checks = {
  async "every link works, and every page fits a phone and leads back"(tab) {
    const addresses = new Set([root, `${root}compare`]);
    for (const address of addresses) {
      if (/\.(log|jsonl|gz)$|\/old-(?!000)/.test(address)) {
        assert((await fetch(address)).ok, address);
        continue;
      }
      assert((await tab.goto(address)).ok(), address);
      const width = await tab.locator("html").evaluate((it) => it.scrollWidth);
      assert(width <= 390, `${address} is ${width} pixels wide`);
      const links = await targets(tab);
      assert(new URL(address).pathname === "/" || links[0] === root, `${address} is a dead end`);
      const [archive] = /.*\/(?=trials\/)/.exec(address) ?? [];
      assert(!archive || links[1] === archive, `${address} does not lead to ${archive}`);
      links.forEach((target) => addresses.add(target));
    }
    for (const end of ["runs/old-000/", "searches/search/findings/finding-1.tar.gz"]) {
      assert(addresses.has(root + end), `no link leads to ${end}`);
    }
  },
  async "lists the stored verdicts"(tab) {
    await tab.goto(root);
    const expected = {
      campaign: "FAIL", accepted: "PASS", search: "FAIL", "nights/2": "PASS", busy: "RUNNING",
      [runOf("fast")]: "PASS", [runOf("stuck")]: "FAIL", [runOf("live")]: "RUNNING",
      "old-119": "ERROR",
    };
    for (const [name, word] of Object.entries(expected)) {
      assert.equal((await cells(tab, name))[0], word, name);
    }
  },
  async "shows the same pages as the files"(tab) {
    const stuck = `runs/${runOf("stuck")}/`;
    const pages = {
      "accepted/": "campaigns/accepted/", "nights/3/": "campaigns/nights/3/",
      "search/": "searches/search/", [stuck]: `${stuck}report.html`,
    };
    for (const [directory, address] of Object.entries(pages)) {
      const served = await (await fetch(root + address)).text();
      const file = `${directory}report.html`;
      assert(served.replace(/<nav>.*?<\/nav>/, "") === readFileSync(file, "utf8"), address);
      await tab.goto(pathToFileURL(file).href);
    }
    await tab.goto(root + stuck.slice(0, -1));
    await tab.waitForSelector("#timeline:not([hidden])");
    assert.equal(tab.url(), root + stuck);
  },
  async "filters in any letter case, and keeps the filter on later pages"(tab) {
    await tab.goto(`${root}?result=+Fail+&search=+STUCK+`);
    assert.deepEqual(await tab.locator("tbody th").allTextContents(), [runOf("stuck")]);
    await tab.goto(root);
    await press(tab, tab.getByRole("searchbox"), "O");
    await tab.keyboard.type("LD- ");
    await follow(tab, tab.getByRole("button", { name: "Filter" }));
    await follow(tab, link(tab, "Older runs"));
    assert.match(await tab.textContent(".pages"), /^120 runs, page 2 of 2/);
    assert.equal(await tab.locator("tbody th").last().textContent(), "old-000");
  },
  async "gives each distinct failure a link, an explanation and a command"(tab) {
    for (const campaign of ["campaign", "nights/3"]) {
      await tab.goto(`${root}campaigns/${campaign}/`);
      const [, count] = /Found (\d+) distinct violations/.exec(await tab.textContent("header"));
      const failures = await tab.locator(".violation").all();
      assert.equal(failures.length, Number(count));
      for (const failure of failures) {
        assert.match(await failure.textContent(), /the limit is \d.*faultline simulate/s);
        assert.equal(await failure.getByRole("link", { name: "Report of" }).count(), 1);
      }
    }
    await follow(tab, link(tab, "Report of"));
    assert.equal(await heading(tab), "FAIL strict");
    await follow(tab, link(tab, "campaign nights/3"));
    await follow(tab, link(tab, "All results"));
    assert.equal(tab.url(), root);
  },
  async "compares with the older run as the base, and says what differs"(tab) {
    await tab.goto(root);
    for (const workload of ["slow", "fast"]) {
      await press(tab, tab.getByLabel(`Compare ${runOf(workload)}`), "Space");
    }
    await Promise.all([tab.waitForEvent("load"), tab.keyboard.press("Enter")]);
    assert.match(await tab.textContent("main"), /The base is the older run, fast-/);
    assert.match((await cells(tab, "write, p99"))[2], /^\+\d{3,} %$/);
    const delay = "workload.yaml: faults.0.all_of.0.packets.delay";
    assert.deepEqual(await cells(tab, delay), ["1ms", "20ms"]);
    assert.deepEqual(await cells(tab, "seed"), []);
    assert.equal(await tab.locator("html").evaluate((it) => it.scrollWidth), 390);
  },
  async "asks for the second run, and says that it never recovered"(tab) {
    await tab.goto(`${root}compare?run=${runOf("recovers")}`);
    await press(tab, tab.getByLabel("The other run"), "s");
    await follow(tab, tab.getByRole("button", { name: "Compare" }));
    const recovery = await cells(tab, "slowest recovery after a fault");
    assert.match(recovery.join("|"), /^[\d.]+ m?s\|never\|–$/);
    assert.deepEqual(await cells(tab, "planted bug"), ["not set", "prevote-deadlock"]);
  },
  async "answers a wrong address with a page that leads back"(tab) {
    for (const address of ["nothing", "runs/nothing/", "campaigns/campaign/trials/a/b/"]) {
      assert.equal((await tab.goto(root + address)).status(), 404);
      assert.equal(await heading(tab), "Not found");
      await follow(tab, link(tab, "All results"));
      assert.equal(tab.url(), root);
    }
    expectErrors(tab, /status of 404/);
  },
  async "has no serious problem of accessibility"(tab) {
    const comparison = `compare?run=${runOf("recovers")}&run=${runOf("stuck")}`;
    const archives = ["campaigns/campaign/", "campaigns/busy/", "searches/search/"];
    for (const address of ["?result=fail", "compare", comparison, "runs/latest/", ...archives]) {
      await tab.goto(root + address);
      await tab.evaluate(axe);
      const { violations } = await tab.evaluate("axe.run()");
      const serious = violations.filter(({ impact }) => /serious|critical/.test(impact));
      assert.deepEqual(serious.map(({ id, nodes }) => `${address}: ${id}: ${nodes[0].html}`), []);
    }
  },
  async "keeps the focus while it updates a running campaign"(tab) {
    await tab.goto(`${root}campaigns/busy/`);
    assert.equal(await heading(tab), "RUNNING campaign in busy");
    await tab.focus("#live a");
    const before = await tab.$("#live");
    await tab.waitForFunction((element) => !element.isConnected, before);
    assert.equal(await tab.locator("#live a:focus").count(), 1);
  },
  async "keeps a running campaign on the page after an error of the server"(tab) {
    await tab.goto(`${root}campaigns/busy/`);
    await tab.route(tab.url(), (route) => route.fulfill({ status: 500 }));
    await tab.getByText("The server has not responded since").waitFor();
    await tab.unrouteAll({ behavior: "wait" });
    await tab.waitForSelector("#connection:empty", { state: "attached" });
    assert.equal(await heading(tab), "RUNNING campaign in busy");
    expectErrors(tab, /status of 500/);
  },
  async "survives a time offline, and shows the report when the run ends"(tab) {
    await tab.goto(`${root}runs/latest/`);
    assert.equal(await heading(tab), "RUNNING live");
    await tab.context().setOffline(true);
    await tab.getByText("The server has not responded since").waitFor();
    await tab.context().setOffline(false);
    await tab.waitForSelector("#connection:empty", { state: "attached" });
    renameSync("verdict.json", "runs/latest/verdict.json");
    await tab.waitForSelector("#timeline:not([hidden])");
    assert.equal(await heading(tab), "PASS live");
    expectErrors(tab, /ERR_INTERNET_DISCONNECTED/);
  },
  async "runs no script that a stored page has brought along"(tab) {
    const page = "<title>stored</title><main><script>document.title = 'ran'</script></main>";
    writeFileSync("accepted/report.html", page);
    await tab.goto(`${root}campaigns/accepted/`);
    assert.equal(await tab.title(), "stored");
    expectErrors(tab, /Content Security Policy/);
  },
};

for (const [name, check] of Object.entries(checks)) {
  const tab = await newTab();
  try {
    await check(tab);
    assert.deepEqual(tab.errors, []);
    console.log(`ok: ${name}`);
  } catch (error) {
    console.log(`FAILED: ${name}: ${error.message}`);
    process.exitCode = 1;
  }
  await tab.close();
}
await browser.close();
server.kill();
