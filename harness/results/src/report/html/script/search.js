// The search of the timeline.
/* global OK, FAIL, INFO, OPEN, FIRST_TEXT */
/* exported leftOut */

/** The outcomes by their words in histories, in the legend and in the tables. */
const OUTCOME_WORDS = new Map([
  ["ok", [OK]],
  ["fail", [FAIL]],
  ["failed", [FAIL]],
  ["info", [INFO]],
  ["open", [OPEN]],
  ["unknown", [INFO, OPEN]],
]);

/** The phrases of the page that make one term, and all other words. */
const TERMS = /(?<noun>process|client|node|key)\s+(?<name>\S+)|(?:outcome\s+)?(?<word>\S+)/g;

/** Marks the operations that fail a term of a search. Returns null if it has no terms. */
function leftOut(recording, search) {
  const terms = [...search.toLowerCase().matchAll(TERMS)];
  if (terms.length === 0) return null;
  const hidden = new Uint8Array(recording.operations.rows);
  for (const { groups } of terms) {
    const isHit = testOfTerm(recording, groups);
    for (let i = 0; i < hidden.length; i++) hidden[i] |= !isHit(i);
  }
  return hidden;
}

/**
 * Returns a test of operations. A word that names something means only that: `n3` is the node, and
 * not the error "try n3". Any other word may occur anywhere.
 */
function testOfTerm(recording, { noun, name, word }) {
  if (noun !== undefined) {
    const isClient = noun === "process" || noun === "client";
    const named = isClient ? ofClient(recording, name) : withName(recording, noun, name);
    // An error may have these words too, as in "key not found".
    return named ?? withText(recording, `${noun} ${name}`);
  }
  if (OUTCOME_WORDS.has(word)) {
    const outcomes = OUTCOME_WORDS.get(word);
    return (i) => outcomes.includes(recording.operations.outcome[i]);
  }
  if (/^\d+$/.test(word)) return withNumber(recording, word);
  return (
    withName(recording, "node", word) ??
    withName(recording, "key", word) ??
    withName(recording, "f", word) ??
    withName(recording, "client", word) ??
    (/^p\d+$/.test(word) ? ofClient(recording, word.slice(1)) : null) ??
    withText(recording, word)
  );
}

/** Tests for a client by its name, or for a process by its number. */
function ofClient(recording, name) {
  const { client, process } = recording.operations;
  if (client) return withName(recording, "client", name);
  return /^\d+$/.test(name) ? (i) => process[i] === Number(name) : null;
}

/** Tests for a whole name in a column. Returns null if no operation has it. */
function withName({ operations, names }, column, name) {
  const hits = hitsAmong(names[column], (text) => text === name);
  return hits.includes(true) ? (i) => hits[operations[column][i]] : null;
}

/** Tests for a value, or for a number in any text that is not part of a longer one. */
function withNumber(recording, digits) {
  const pattern = new RegExp(`(?<!\\w)${digits}(?!\\d)`);
  const isInText = inAnyText(recording, (text) => pattern.test(text));
  const value = Number(digits) + 1;
  return (i) => (value < FIRST_TEXT && recording.operations.value[i] === value) || isInText(i);
}

function withText(recording, part) {
  return inAnyText(recording, (text) => text.includes(part));
}

/** Tests the name, the node, the key, the error and the value of an operation. */
function inAnyText({ operations, names }, matches) {
  const columns = ["f", "node", "key", "error"];
  const hits = columns.map((column) => hitsAmong(names[column], matches));
  const values = hitsAmong(names.value, matches);
  return (i) =>
    columns.some((column, place) => hits[place][operations[column][i]]) ||
    (operations.value[i] >= FIRST_TEXT && values[operations.value[i] - FIRST_TEXT]);
}

/** Says for the number of each text whether it matches. Number 0 stands for no text. */
function hitsAmong(texts, matches) {
  return [false, ...texts.map((text) => matches(text.toLowerCase()))];
}
