// The recording that the page carries: `payload.rs` writes it.

const OUTCOMES = ["ok", "fail", "info", "open"];
const [OK, FAIL, INFO, OPEN] = [0, 1, 2, 3];
/** From here on, a number in the column of values is the number of a text. */
const FIRST_TEXT = 2 ** 31;

/** Unpacks a recording: names as JSON, then tables of numbers. All times are in ticks. */
async function unpack(text) {
  const characters = atob(text);
  const packed = new Uint8Array(characters.length);
  for (let i = 0; i < packed.length; i++) packed[i] = characters.charCodeAt(i);
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const columnsBegin = 4 + new DataView(bytes.buffer).getUint32(0, true);
  const recording = JSON.parse(new TextDecoder().decode(bytes.subarray(4, columnsBegin)));
  let at = columnsBegin;
  for (const { name, rows, columns } of recording.tables) {
    const table = (recording[name] = { rows });
    for (const [column, width] of columns) {
      table[column] = readColumn(bytes, at, rows, width);
      at += rows * width;
    }
  }
  recording.end ||= 1; // An axis needs a length, even if nothing happened.
  sum(recording.operations.invoked);
  sum(recording.messages.time);
  recording.operations.ended = ends(recording);
  return recording;
}

/** Reads a column: first the lowest byte of every number, then the second one, and so on. */
function readColumn(bytes, at, rows, width) {
  const column = new Uint32Array(rows);
  for (let byte = 0; byte < width; byte++) {
    for (let row = 0; row < rows; row++) column[row] |= bytes[at + row] << (8 * byte);
    at += rows;
  }
  return column;
}

/** Turns distances into times. */
function sum(column) {
  for (let row = 1; row < column.length; row++) column[row] += column[row - 1];
}

/** When each operation ended. One without an answer lasts to the end of the recording. */
function ends({ operations, end }) {
  const ended = new Uint32Array(operations.rows);
  for (let i = 0; i < ended.length; i++) {
    ended[i] = operations.outcome[i] === OPEN ? end : operations.invoked[i] + operations.took[i];
  }
  return ended;
}

/** The first row whose number is not below `number`, in a column that never decreases. */
function firstFrom(column, number) {
  let [low, high] = [0, column.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (column[middle] < number) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The name with a number, counted from 1. */
const nameOf = (names, number) => (number === 0 ? "" : names[number - 1]);

/** An operation in a few words: `write 7`, `read → 7`. */
function describe({ operations, names }, i) {
  const f = nameOf(names.f, operations.f[i]);
  const value = valueOf({ operations, names }, i);
  if (value === "") return f;
  const isResult = /^(read|get|peek|pop|dequeue|acquire)$/.test(f) && operations.outcome[i] === OK;
  return isResult ? `${f} → ${value}` : `${f} ${value}`;
}

/** Who did an operation, as its history calls them: `process 4`, `client alice`. */
function clientOf({ operations, names }, i) {
  if (!operations.client) return `process ${operations.process[i]}`;
  const name = nameOf(names.client, operations.client[i]);
  return name ? `client ${name}` : "an unnamed client";
}

function valueOf({ operations, names }, i) {
  const value = operations.value[i];
  if (value === 0) return "";
  return value < FIRST_TEXT ? String(value - 1) : (names.value[value - FIRST_TEXT - 1] ?? "…");
}
