"use strict";
// Shows how far a run, campaign or search is: fetches its page again and again, until it has ended.

/** The least and the longest pause between two pages, in milliseconds. */
const PAUSE_MIN = 1000;
const PAUSE_MAX = 60000;
/** After so many milliseconds without a response, the reader is told that the page is old. */
const PATIENCE = 10000;
/** The elements that can have the focus. */
const CONTROLS = "#live a, #live summary";

let updated = new Date();

async function refresh() {
  const begun = performance.now();
  const late = setTimeout(warn, PATIENCE);
  const page = await download();
  clearTimeout(late);
  if (!page) {
    warn();
    setTimeout(refresh, PAUSE_MIN);
    return;
  }
  // The report has other scripts, which only a new page runs.
  if (page.title !== document.title) return location.reload();
  show(page.getElementById("live"));
  updated = new Date();
  document.getElementById("connection").textContent = "";
  // A long history takes longer to read. The run needs the CPU more than its reader.
  const pause = 10 * (performance.now() - begun);
  setTimeout(refresh, Math.min(Math.max(pause, PAUSE_MIN), PAUSE_MAX));
}

function warn() {
  document.getElementById("connection").textContent ||=
    `The server has not responded since ${updated.toLocaleTimeString()}. Trying again…`;
}

/** Returns the page as it is now, or null if the server cannot send it. */
async function download() {
  try {
    const response = await fetch(location.href);
    // These may pass: a file is being replaced, or a proxy cannot reach the server.
    if (response.status >= 500) return null;
    return new DOMParser().parseFromString(await response.text(), "text/html");
  } catch {
    return null;
  }
}

/** Replaces the content, and keeps what the reader has opened and focused. */
function show(content) {
  const open = [...document.querySelectorAll("#live details")].map((details) => details.open);
  content.querySelectorAll("details").forEach((details, place) => (details.open = open[place]));
  const focused = document.activeElement.closest(CONTROLS);
  document.getElementById("live").replaceWith(content);
  if (!focused) return;
  const controls = [...document.querySelectorAll(CONTROLS)];
  const same = controls.find((control) => identity(control) === identity(focused));
  same?.focus({ preventScroll: true });
}

/** Names a control in a way that lasts while the numbers in its text grow. */
function identity(control) {
  return control.getAttribute("href") ?? control.textContent.replace(/\d+/g, "");
}

setTimeout(refresh, PAUSE_MIN);
