// Takes the pictures of the documents again, from two runs:
// `node harness/tests/browser/screenshots.mjs FAULTLINE MODULES`. FAULTLINE is the binary, MODULES
// the folder where playwright-core is installed. The pictures go to docs/images.

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

const [faultline, modules] = process.argv.slice(2).map((path) => resolve(path));
const { chromium } = createRequire(`${resolve(modules)}/`)("playwright-core");
const workspace = resolve(import.meta.dirname, "../../..");
const images = join(workspace, "docs/images");
const runs = mkdtempSync(join(tmpdir(), "faultline-screenshots-"));
mkdirSync(images, { recursive: true });

/** Runs a workload and returns the address of its report. */
function run(code, workload, ...more) {
  const place = join(runs, workload);
  const file = join("workloads", `${workload}.yaml`);
  const { status, stdout } = spawnSync(
    faultline,
    ["run", file, "--seed", "1", "--out", place, ...more],
    { cwd: workspace, encoding: "utf8" },
  );
  if (status !== code) throw new Error(`${file} ended with ${status}, not ${code}:\n${stdout}`);
  return pathToFileURL(join(place, "latest/report.html")).href;
}

const browser = await chromium.launch({
  executablePath: process.env.FAULTLINE_BROWSER ?? "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-gpu"],
});

/** Opens a page and takes a picture of an element. */
async function shoot(name, address, selector, prepare = () => {}) {
  const tab = await browser.newPage({ viewport: { width: 1000, height: 1400 } });
  await tab.goto(address);
  await tab.waitForSelector("#timeline:not([hidden])");
  await tab.evaluate(prepare);
  await tab.waitForTimeout(200); // for the next frame
  await tab.locator(selector).first().screenshot({ path: join(images, `${name}.png`) });
  console.log(`docs/images/${name}.png`);
}

const bug = "local-leader-read";
const violation = run(1, `planted/${bug}`, "--plant", bug);
await shoot("violation", violation, ".violation");
await shoot("timeline", `${run(0, "quickstart")}#incident=1`, "#timeline", () =>
  document.getElementById("whole").click(),
);
await browser.close();
rmSync(runs, { recursive: true });
