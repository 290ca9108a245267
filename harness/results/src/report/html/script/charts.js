// Latency, rate, copies and roles.

/** Latencies are drawn from 10 µs to 100 s, in powers of ten. */
const [LOWEST, HIGHEST] = [1e4, 1e11];
/** How finely latencies are told apart. */
const LEVELS = 256;
/** Room above the latencies for operations of unknown outcome, in pixels. */
const UNKNOWN_ROW = 14;

/** The level of each latency, 0 to LEVELS - 1. */
function latencyLevels({ operations, tick }) {
  const levels = new Uint8Array(operations.rows);
  const perLevel = (LEVELS - 1) / Math.log(HIGHEST / LOWEST);
  for (let i = 0; i < levels.length; i++) {
    const level = Math.log((operations.took[i] * tick) / LOWEST) * perLevel;
    levels[i] = Math.min(Math.max(level, 0), LEVELS - 1);
  }
  return levels;
}

/** Draws the latency of every operation as a dot, and the median and 99th percentile as lines. */
function latencyChart(view, shown) {
  const { recording } = view;
  const { operations } = recording;
  const levels = latencyLevels(recording);
  // The levels that occur decide what the axis shows.
  const seen = { low: LEVELS - 1, high: 0 };
  for (let i = 0; i < levels.length; i++) {
    if (operations.outcome[i] > FAIL) continue;
    if (levels[i] < seen.low) seen.low = levels[i];
    if (levels[i] > seen.high) seen.high = levels[i];
  }
  const decade = LEVELS / 7;
  const low = Math.floor(Math.min(seen.low, seen.high) / decade) * decade;
  const high = Math.max(Math.ceil((seen.high + 1) / decade) * decade, low + decade);
  const y = (level, height) =>
    height - 2 - ((level - low) / (high - low)) * (height - UNKNOWN_ROW - 8);
  const picture = new Picture();

  const paint = (context, height) => {
    picture.begin(view, height);
    const { ratio, width, pixels, colours } = picture;
    const places = Array.from({ length: LEVELS }, (_, level) => Math.round(y(level, height) * ratio));
    const [first, last] = [view.from, view.to].map((time) => firstFrom(operations.invoked, time));
    const size = Math.round((last - first < 2000 ? 4 : 2) * ratio);
    const percentiles = new Percentiles(view, last - first);
    const { invoked, outcome } = operations;
    const { from, scale } = view;
    const { hidden } = shown;
    for (let i = first; i < last; i++) {
      if (hidden !== null && hidden[i]) continue;
      const x = LEFT + (invoked[i] - from) * scale;
      const kind = outcome[i];
      if (kind === OK) percentiles.add(x, levels[i]);
      let pixel = (kind <= FAIL ? places[levels[i]] : 3) * width + Math.round(x * ratio);
      // Most successes fall on others.
      if (kind === OK && pixels[pixel] !== 0 && pixels[pixel + width + 1] !== 0) continue;
      for (let row = kind <= FAIL ? size : 8; row > 0; row--) {
        for (let at = pixel; at < pixel + size; at++) {
          // What went wrong stays visible.
          if (kind !== OK || pixels[at] === 0) pixels[at] = colours[kind];
        }
        pixel += width;
      }
    }
    picture.show(context);
    percentiles.draw(context, (level) => y(level, height));
  };
  paint.labels = (context, height) => {
    for (let level = low; level <= high + 1; level += decade) {
      const label = duration(view, (LOWEST * 10 ** Math.round(level / decade)) / recording.tick);
      drawLevel(context, view, y(level, height), label, height);
    }
    drawName(context, view, "?", 7);
  };
  return paint;
}

/** Collects the latencies of some twenty operations each. */
class Percentiles {
  constructor(view, operations) {
    const room = view.width - LEFT - RIGHT;
    this.width = Math.min(Math.max(12, (20 * room) / (operations + 1)), room / 8);
    this.colour = view.colours.ink;
    this.counts = new Uint32Array(Math.ceil(room / this.width + 1) * LEVELS);
  }

  add(x, level) {
    this.counts[Math.floor((x - LEFT) / this.width) * LEVELS + level]++;
  }

  draw(context, y) {
    context.strokeStyle = this.colour;
    context.lineWidth = 1.4;
    for (const [share, dashes] of [[0.5, []], [0.99, [5, 3]]]) {
      context.setLineDash(dashes);
      context.beginPath();
      let isBroken = true; // Where nothing succeeded there is no line.
      for (let begin = 0; begin < this.counts.length; begin += LEVELS) {
        const level = this.percentile(begin, share);
        const x = LEFT + (begin / LEVELS + 0.5) * this.width;
        if (level >= 0) context[isBroken ? "moveTo" : "lineTo"](x, y(level));
        isBroken = level < 0;
      }
      context.stroke();
    }
    context.setLineDash([]);
  }

  percentile(begin, share) {
    let left = 0;
    for (let level = 0; level < LEVELS; level++) left += this.counts[begin + level];
    if (left === 0) return -1;
    left *= share;
    for (let level = 0; ; level++) {
      left -= this.counts[begin + level];
      if (left <= 0) return level;
    }
  }
}

/** Draws how many operations began per second, by outcome, one upon the other. */
function rateChart(view, shown) {
  const { operations, tick } = view.recording;
  let top = 1;
  const paint = (context, height) => {
    const [first, last] = [view.from, view.to].map((time) => firstFrom(operations.invoked, time));
    const room = view.width - LEFT - RIGHT;
    // Some ten operations fall into a column, so that it shows a rate and not each of them.
    const width = Math.min(Math.max(4, (10 * room) / (last - first + 1)), room / 10);
    const columns = Math.ceil(room / width);
    const counts = [OK, FAIL, INFO].map(() => new Uint32Array(columns + 1));
    const { invoked, outcome } = operations;
    const perTick = view.scale / width;
    for (let i = first; i < last; i++) {
      if (shown.hidden !== null && shown.hidden[i]) continue;
      const column = Math.floor((invoked[i] - view.from) * perTick);
      counts[Math.min(outcome[i], INFO)][column]++;
    }
    const perSecond = (1e9 / tick) * (view.scale / width);
    const all = counts[OK].map((count, x) => count + counts[FAIL][x] + counts[INFO][x]);
    top = roundUp(Math.max(...all, 1) * perSecond);
    for (let x = 0; x < columns; x++) {
      let y = height;
      for (const outcome of [OK, FAIL, INFO]) {
        const tall = ((counts[outcome][x] * perSecond) / top) * (height - 8);
        if (tall === 0) continue;
        y -= tall;
        context.fillStyle = view.colours.outcomes[outcome];
        context.fillRect(LEFT + x * width, y, width - 1, tall);
      }
    }
  };
  paint.labels = (context, height) => {
    drawLevel(context, view, 8, short(top), height);
    drawLevel(context, view, 8 + (height - 8) / 2, short(top / 2), height);
  };
  return paint;
}

/** Draws each acknowledged write in the row of so many disks as it was durable on by then. */
function copiesChart(view, shown) {
  const { operations, disks } = view.recording;
  const top = (copies) => (disks - copies) * ROW_HEIGHT;
  const paint = (context) => {
    const { copies, shortage, ended } = operations;
    // One mark for each pixel of a row. A write on too few disks is never hidden by others.
    const marks = new Uint8Array((disks + 1) * view.width);
    for (let i = 0; i < operations.rows; i++) {
      if (copies[i] === 0 || shown.hidden?.[i]) continue;
      if (ended[i] < view.from || ended[i] > view.to) continue;
      const place = (copies[i] - 1) * view.width + Math.floor(view.x(ended[i]));
      marks[place] = Math.max(marks[place], 1 + shortage[i]);
    }
    const colours = [null, view.colours.ok, view.colours.fail, view.colours.bad];
    marks.forEach((mark, place) => {
      if (mark === 0) return;
      context.fillStyle = colours[mark];
      const row = Math.floor(place / view.width);
      context.fillRect(place % view.width, top(row) + 3, 2, ROW_HEIGHT - 6);
    });
  };
  paint.labels = (context) => {
    for (let copies = 0; copies <= disks; copies++) {
      const name = copies === 1 ? "1 disk" : `${copies} disks`;
      drawName(context, view, name, top(copies) + ROW_HEIGHT / 2);
    }
  };
  return paint;
}

/** Draws what each node was, with the terms of leaders. */
function rolesChart(view) {
  const { roles } = view.recording;
  const paint = (context) => {
    roles.forEach(({ segments }, row) => {
      for (const [from, to, role, term] of segments) {
        if (to < view.from || from > view.to) continue;
        const x = Math.max(view.x(from), LEFT);
        const width = Math.max(Math.min(view.x(to), view.width - RIGHT) - x, 1);
        context.fillStyle = view.colours[role];
        context.fillRect(x, row * ROW_HEIGHT + 2, width, ROW_HEIGHT - 4);
        if (role !== "leader" || term === 0 || width < 12 + 6 * String(term).length) continue;
        context.fillStyle = view.colours.page;
        context.fillText(width > 70 ? `term ${term}` : term, x + 4, (row + 0.5) * ROW_HEIGHT);
      }
    });
  };
  paint.labels = (context) => {
    roles.forEach(({ node }, row) => drawName(context, view, node, (row + 0.5) * ROW_HEIGHT));
  };
  return paint;
}

/** Draws which node had the address `leader`, from each move to the next. */
function addressChart(view) {
  const { address, end } = view.recording;
  const paint = (context) => {
    address.forEach(([from, node], place) => {
      const to = address[place + 1]?.[0] ?? end;
      if (to < view.from || from > view.to) return;
      const x = Math.max(view.x(from), LEFT);
      const width = Math.max(Math.min(view.x(to), view.width - RIGHT) - x - 2, 1);
      context.fillStyle = view.colours.leader;
      context.fillRect(x, 2, width, ROW_HEIGHT - 4);
      if (width < 8 + context.measureText(node).width) return;
      context.fillStyle = view.colours.page;
      context.fillText(node, x + 4, ROW_HEIGHT / 2);
    });
  };
  paint.labels = (context) => drawName(context, view, "leader", ROW_HEIGHT / 2);
  return paint;
}

/** Height of the row of a node, or of a number of disks, in pixels. */
const ROW_HEIGHT = 18;

/** Draws a line across the plot with its number on the left. */
function drawLevel(context, view, y, label, height) {
  context.globalAlpha = 0.6;
  context.fillStyle = view.colours.line;
  context.fillRect(LEFT, Math.round(y), view.width - LEFT - RIGHT, 1);
  context.globalAlpha = 1;
  drawName(context, view, label, Math.min(Math.max(y, 7), height - 6));
}

/** Writes a name into the room on the left. */
function drawName(context, view, name, y) {
  context.fillStyle = view.colours.dim;
  context.textAlign = "right";
  context.fillText(name.length > 8 ? `${name.slice(0, 7)}…` : name, LEFT - 6, y);
  context.textAlign = "left";
}

/** A number in few characters: `1200`, `15k`, `2M`. */
function short(number) {
  const units = [[1e6, "M"], [1e4, "k"]];
  const [size, unit] = units.find(([size]) => number >= size) ?? [1, ""];
  return `${Number((number / (unit === "k" ? 1e3 : size)).toPrecision(3))}${unit}`;
}
