"use strict";
// Shows how far a run is: fetches its page again and again, until the run has ended.

/** The least pause between two pages, in milliseconds. */
const PAUSE = 1000;

async function refresh() {
  const begun = performance.now();
  const answer = await fetch(location.href);
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  // The report has other scripts, which only a new page runs.
  if (!answer.ok || page.title !== document.title) return location.reload();
  document.querySelector("main").replaceWith(page.querySelector("main"));
  // A long recording takes longer to read. The run needs the processor more than its reader.
  setTimeout(refresh, Math.max(PAUSE, 10 * (performance.now() - begun)));
}

setTimeout(refresh, PAUSE);
