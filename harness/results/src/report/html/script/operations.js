// The operations themselves: a bar each, in rows by process, node or key.

/** The area of rows is at most this high, in pixels; more rows are reached by scrolling. */
const ROWS_HEIGHT_MAX = 420;

/** Compares names, and the numbers in them by size: `n2` comes before `n10`. */
const byNames = new Intl.Collator(undefined, { numeric: true }).compare;

/** Distributes operations over rows, so that none covers another one. */
function arrange(recording, chosen, hidden) {
  const { operations, names } = recording;
  // The processes of a file with clients are not in that file.
  const group = chosen === "process" && operations.client ? "client" : chosen;
  const rowFor = group === "process" ? byProcess(recording) : byName(operations, group);
  const rowOf = new Uint32Array(operations.rows);
  const rows = [];
  for (let i = 0; i < rowOf.length; i++) {
    if (hidden?.[i]) continue;
    const row = (rowOf[i] = rowFor(i, rows.length));
    if (row === rows.length) {
      const number = operations[group][i];
      const name = group === "process" ? `p${number}` : nameOf(names[group], number) || "none";
      rows.push({ name, count: 0 });
    }
    rows[row].count++;
  }
  for (const row of rows) row.operations = new Uint32Array(row.count);
  for (let i = rowOf.length - 1; i >= 0; i--) {
    if (!hidden?.[i]) rows[rowOf[i]].operations[--rows[rowOf[i]].count] = i;
  }
  rows.sort((a, b) => byNames(a.name, b.name));
  rows.forEach((row, i) => (row.isFirst = row.name !== rows[i - 1]?.name));
  return rows;
}

/**
 * A row for each process. One that never got a response ends, and the next new one takes its row.
 * A process that a proof names has a row to itself.
 */
function byProcess({ operations, violations, first }) {
  const { process, outcome, invoked, ended } = operations;
  const [rows, free] = [new Map(), []];
  const named = new Set(violations.flatMap((it) => it.operations.map((at) => process[at - first])));
  // In some histories, a process goes on after an unknown outcome.
  const lasts = new Map();
  process.forEach((number, i) => lasts.set(number, i));
  return (i, next) => {
    let row = rows.get(process[i]);
    if (row === undefined) {
      const old = named.has(process[i]) ? -1 : free.findIndex((old) => old.ended <= invoked[i]);
      row = old < 0 ? next : free.splice(old, 1)[0].row;
      rows.set(process[i], row);
    }
    const hasEnded = outcome[i] === INFO && lasts.get(process[i]) === i;
    if (hasEnded && !named.has(process[i])) free.push({ row, ended: ended[i] });
    return row;
  };
}

/** As many rows for each node or key as it had operations at once. */
function byName(operations, group) {
  const groups = [];
  return (i, next) => {
    const rows = (groups[operations[group][i]] ??= []);
    let free = rows.find(({ ended }) => ended <= operations.invoked[i]);
    if (!free) rows.push((free = { row: next }));
    free.ended = operations.ended[i];
    return free.row;
  };
}

/** Draws operations in rows. */
class Operations {
  constructor(view, shown, canvas, scroller) {
    Object.assign(this, { view, shown, canvas, scroller });
    this.selected = -1;
    this.marked = new Set();
    this.picture = new Picture();
    scroller.addEventListener("scroll", () => view.redraw());
    view.charts.push(() => this.draw());
  }

  arrange(group) {
    this.group = group;
    this.isByProcess = group === "process" && !this.view.recording.operations.client;
    this.rows = arrange(this.view.recording, group, this.shown.hidden);
    this.rowHeight = Math.min(Math.max(Math.floor(260 / this.rows.length), 14), 24);
    const height = this.rows.length * this.rowHeight;
    this.height = Math.min(Math.max(height, this.rowHeight), ROWS_HEIGHT_MAX);
    this.scroller.style.height = `${this.height}px`;
    this.scroller.firstElementChild.style.height = `${height}px`;
  }

  draw() {
    const { view, rows, rowHeight } = this;
    const context = clear(view, this.canvas, this.height);
    drawFaults(context, view, this.height);
    const top = this.scroller.scrollTop;
    const first = Math.floor(top / rowHeight);
    const last = Math.min(rows.length, Math.ceil((top + this.height) / rowHeight));
    const { picture } = this;
    picture.begin(view, this.height);
    const wide = [];
    for (let row = first; row < last; row++) {
      this.paintRow(picture, rows[row].operations, row * rowHeight - top, wide);
    }
    picture.show(context);
    context.save();
    context.beginPath();
    context.rect(LEFT, 0, view.width - LEFT - RIGHT, this.height);
    context.clip();
    for (const [i, y] of wide) this.label(context, i, y);
    for (const i of [...this.marked, this.selected]) {
      const row = this.rowOf(i);
      if (row >= first && row < last) this.frame(context, i, row * rowHeight - top);
    }
    context.restore();
    for (let row = first; row < last; row++) {
      if (!rows[row].isFirst) continue;
      const y = row * rowHeight - top;
      drawName(context, view, this.nameOfRow(rows[row]), y + rowHeight / 2);
      context.fillStyle = view.colours.line;
      if (this.group !== "process") context.fillRect(0, y, view.width - RIGHT, 1);
    }
  }

  /**
   * Names a row. Processes take turns in one, so it has the name of the selected operation, or else
   * of the first in the window: `p8`, or `p8, …` if another process follows there.
   */
  nameOfRow({ name, operations }) {
    if (!this.isByProcess) return name;
    const { from, to, recording } = this.view;
    const { process, invoked, ended } = recording.operations;
    const { selected } = this;
    const isSelected = operations[firstFrom(operations, selected)] === selected;
    const isInWindow = ended[selected] >= from && invoked[selected] <= to;
    if (isSelected && isInWindow) return `p${process[selected]}`;
    const first = operations[this.firstAt(operations, from)] ?? operations.at(-1);
    const last = operations[firstFrom(operations, firstFrom(invoked, to)) - 1] ?? first;
    const hasOthers = last > first && process[last] !== process[first];
    return `p${process[first]}${hasOthers ? ", …" : ""}`;
  }

  /** Paints the bars of a row, and collects the operations whose bars have room for a text. */
  paintRow(picture, operations, y, wide) {
    const { view, rowHeight } = this;
    const { outcome, invoked, ended } = view.recording.operations;
    const { from, to } = view;
    const { ratio, width } = picture;
    const [begin, end] = [LEFT * ratio, width - RIGHT * ratio].map(Math.round);
    const scale = view.scale * ratio;
    // The outcomes at each pixel, as a set of bits.
    const seen = new Uint8Array(width);
    for (let at = this.firstAt(operations, from); at < operations.length; at++) {
      const i = operations[at];
      if (invoked[i] > to) break;
      // `| 0` cuts off what follows the point, faster than `Math.round`.
      const left = Math.max((begin + (invoked[i] - from) * scale + 0.5) | 0, begin);
      const right = Math.min(begin + (ended[i] - from) * scale + 0.5, end) | 0;
      // A wide bar leaves a gap before the next one.
      const stop = right - left > 4 * ratio ? right - ratio : Math.max(right, left + 1);
      const bit = 1 << outcome[i];
      for (let x = left; x < stop; x++) seen[x] |= bit;
      if (right - left > 44 * ratio) wide.push([i, y]);
    }
    // What went wrong covers the rest. Failures are low and unknown outcomes tall, so that nobody
    // needs the colours.
    const insets = [[3, 3], [rowHeight / 2, 3], [1, 1], [1, 1]];
    const edges = insets.flatMap(([above, below]) => [above, rowHeight - below]);
    edges.sort((a, b) => a - b).slice(1).forEach((edge, i) => {
      const isWithin = ([above, below]) => edges[i] >= above && edge <= rowHeight - below;
      const colours = Array.from({ length: 16 }, (_, set) => {
        const kind = insets.findLastIndex((inset, kind) => set & (1 << kind) && isWithin(inset));
        return kind < 0 ? 0 : picture.colours[kind];
      });
      const [first, last] = [y + edges[i], y + edge].map((line) => Math.round(line * ratio));
      picture.paintLines(first, last, seen, colours);
    });
  }

  frame(context, i, y) {
    const { view, rowHeight } = this;
    const { invoked, ended } = view.recording.operations;
    const left = view.x(invoked[i]) - 2;
    context.strokeStyle = i === this.selected ? view.colours.ink : view.colours.bad;
    context.lineWidth = 2;
    context.strokeRect(left, y + 1, Math.max(view.x(ended[i]) + 2 - left, 5), rowHeight - 2);
  }

  /** Writes into a bar what the operation did, as far as it fits. */
  label(context, i, y) {
    const { view, rowHeight } = this;
    const { invoked, ended, outcome } = view.recording.operations;
    const left = Math.max(view.x(invoked[i]), LEFT);
    const fitting = Math.floor((Math.min(view.x(ended[i]), view.width - RIGHT) - left - 8) / 6);
    const isLow = outcome[i] === FAIL;
    context.fillStyle = isLow ? view.colours.ink : view.colours.page;
    const middle = isLow ? rowHeight / 4 + 1 : rowHeight / 2;
    const whole = describe(view.recording, i);
    // Without the dots, the beginning of `write 193` would be another operation.
    const text = whole.length <= fitting ? whole : `${whole.slice(0, Math.max(fitting - 1, 0))}…`;
    context.fillText(text, left + 4, y + middle);
  }

  /** The first operation of a row that is not over at a time. */
  firstAt(operations, time) {
    const { ended } = this.view.recording.operations;
    let [low, high] = [0, operations.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (ended[operations[middle]] < time) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The operation at a place of the canvas, or next to it; -1 if there is none. */
  at(x, y) {
    const row = this.rows[Math.floor((y + this.scroller.scrollTop) / this.rowHeight)];
    if (!row || x < LEFT) return -1;
    const { view } = this;
    const { invoked, ended } = view.recording.operations;
    const distance = (i) => Math.max(view.x(invoked[i]) - x, x - view.x(ended[i]), 0);
    const after = this.firstAt(row.operations, view.timeAt(x));
    const near = [row.operations[after - 1], row.operations[after]].filter((i) => i !== undefined);
    const [nearest] = near.sort((a, b) => distance(a) - distance(b));
    return nearest !== undefined && distance(nearest) < 4 ? nearest : -1;
  }

  /** The first operation of a row that is not over at a time, or else its last. */
  nearest(row, time) {
    const operations = this.rows[row]?.operations;
    return operations && (operations[this.firstAt(operations, time)] ?? operations.at(-1));
  }

  /** The row of an operation; -1 if it is hidden. */
  rowOf(i) {
    return this.rows.findIndex(({ operations }) => operations[firstFrom(operations, i)] === i);
  }

  /** Scrolls to the row of an operation. */
  reveal(i) {
    const y = this.rowOf(i) * this.rowHeight;
    const { scroller } = this;
    if (y < scroller.scrollTop || y + this.rowHeight > scroller.scrollTop + this.height) {
      scroller.scrollTop = y - this.height / 2;
    }
  }
}
