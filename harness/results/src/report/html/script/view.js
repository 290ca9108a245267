// The window of time that all charts share, and what lies behind every chart.

/** Room beside every plot, in pixels: for names on the left, for a scroll bar on the right. */
const [LEFT, RIGHT] = [52, 16];

/** The window of time that all charts show. */
class View {
  constructor(recording) {
    this.recording = recording;
    [this.from, this.to] = [0, recording.end];
    this.width = 0;
    /** When the violation that is shown became certain. */
    this.moment = null;
    /** The moment whose logs are shown. */
    this.logTime = null;
    /** Functions that draw a chart. */
    this.charts = [];
    this.frame = 0;
    this.readColours();
  }

  /** Shows a stretch of time, as far as there is such a time. */
  show(from, to) {
    const { end } = this.recording;
    const length = Math.min(Math.max(to - from, 10), end);
    this.from = Math.min(Math.max(from, 0), end - length);
    this.to = this.from + length;
    this.redraw();
  }

  /** Shows `factor` times as much, with the time at a place staying there. */
  zoom(factor, x = (this.width + LEFT - RIGHT) / 2) {
    const at = this.timeAt(x);
    this.show(at - (at - this.from) * factor, at + (this.to - at) * factor);
  }

  /** Moves by a share of what is shown. */
  pan(share) {
    const by = (this.to - this.from) * share;
    this.show(this.from + by, this.to + by);
  }

  /** Draws all charts in the next frame. */
  redraw() {
    this.frame ||= requestAnimationFrame(() => {
      this.frame = 0;
      this.draw();
    });
  }

  draw() {
    for (const draw of this.charts) draw();
  }

  /** Pixels per tick. */
  get scale() {
    return (this.width - LEFT - RIGHT) / (this.to - this.from);
  }

  x(time) {
    return LEFT + (time - this.from) * this.scale;
  }

  timeAt(x) {
    return this.from + (x - LEFT) / this.scale;
  }

  readColours() {
    const style = getComputedStyle(document.documentElement);
    const names = ["ink", "dim", "line", "page", "card", "ok", "fail", "info", "bad", "band"];
    names.push("leader", "candidate", "follower");
    this.colours = Object.fromEntries(
      names.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]),
    );
    this.colours.outcomes = ["ok", "fail", "info", "info"].map((name) => this.colours[name]);
  }
}

/**
 * Adds a chart that `paint(context, height)` draws over the faults in force. Returns its canvas.
 */
function addChart(view, canvas, height, paint) {
  view.charts.push(() => {
    const rows = typeof height === "function" ? height() : height;
    const context = clear(view, canvas, rows);
    drawFaults(context, view, rows);
    context.save();
    context.beginPath();
    context.rect(LEFT, 0, view.width - LEFT - RIGHT, rows);
    context.clip();
    paint(context, rows);
    context.restore();
    paint.labels?.(context, rows);
  });
  return canvas;
}

/** Empties a canvas and fits it to the page and to the pixels of the screen. */
function clear(view, canvas, height) {
  const ratio = window.devicePixelRatio || 1;
  const [width, rows] = [Math.round(view.width * ratio), Math.round(height * ratio)];
  if (canvas.width !== width || canvas.height !== rows) {
    [canvas.width, canvas.height] = [width, rows];
    [canvas.style.width, canvas.style.height] = [`${view.width}px`, `${height}px`];
  }
  const context = canvas.getContext("2d");
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
  context.clearRect(0, 0, view.width, height);
  context.font = "11px system-ui, sans-serif";
  context.textBaseline = "middle";
  return context;
}

/** A picture made of pixels. Many small marks are painted faster than drawn as shapes. */
class Picture {
  constructor() {
    this.canvas = document.createElement("canvas");
    this.context = this.canvas.getContext("2d", { willReadFrequently: true });
  }

  /** Begins a new picture as wide as the view. */
  begin(view, height) {
    this.ratio = window.devicePixelRatio || 1;
    const [width, rows] = [view.width, height].map((size) => Math.ceil(size * this.ratio));
    if (this.width !== width || this.height !== rows) {
      [this.width, this.height] = [this.canvas.width, this.canvas.height] = [width, rows];
      this.image = new ImageData(width, rows);
      this.pixels = new Uint32Array(this.image.data.buffer);
    }
    this.pixels.fill(0);
    /** The colours of the outcomes. */
    this.colours = view.colours.outcomes.map(pixelColour);
  }

  /** Paints lines: each place in the colour that its number stands for, 0 for none. */
  paintLines(first, last, numbers, colours) {
    [first, last] = [Math.max(first, 0), Math.min(last, this.height)];
    if (first >= last) return;
    const { pixels, width } = this;
    const begin = first * width;
    for (let x = 0; x < width; x++) pixels[begin + x] = colours[numbers[x]];
    for (let line = first + 1; line < last; line++) {
      pixels.copyWithin(line * width, begin, begin + width);
    }
  }

  /** Draws the picture over what is there. */
  show(context) {
    this.context.putImageData(this.image, 0, 0);
    context.drawImage(this.canvas, 0, 0, this.width / this.ratio, this.height / this.ratio);
  }
}

/** The number of a colour `#rrggbb` in a picture. */
function pixelColour(colour) {
  const [, r, g, b] = colour.match(/^#(..)(..)(..)$/).map((digits) => parseInt(digits, 16));
  return ((255 << 24) | (b << 16) | (g << 8) | r) >>> 0;
}

/** Draws the faults in force, the lines of the time axis, and the selected moments. */
function drawFaults(context, view, height) {
  const { colours, recording } = view;
  const [first, last] = [LEFT, view.width - RIGHT];
  for (const fault of recording.faults) {
    const from = Math.max(view.x(fault.from), first);
    const to = Math.min(view.x(fault.to ?? recording.end), last);
    if (to < first || from > last) continue;
    context.globalAlpha = 0.16;
    context.fillStyle = fault.effective ? colours.band : colours.bad;
    context.fillRect(from, 0, Math.max(to - from, 1), height);
  }
  context.globalAlpha = 0.6;
  context.fillStyle = colours.line;
  for (const { time } of timeMarks(view)) context.fillRect(Math.round(view.x(time)), 0, 1, height);
  context.globalAlpha = 1;
  for (const [time, colour] of [[view.logTime, colours.ink], [view.moment, colours.bad]]) {
    if (time === null || time < view.from || time > view.to) continue;
    context.fillStyle = colour;
    context.fillRect(view.x(time) - 1, 0, 2, height);
  }
}

/** Round times within the window, with their labels. */
function timeMarks(view) {
  const { counts, tick } = view.recording;
  const unit = (counts ? 1 : 1e9) / tick;
  const count = Math.max(2, Math.floor((view.width - LEFT - RIGHT) / 90));
  const step = roundUp(Math.max((view.to - view.from) / count, 1) / unit);
  const digits = Math.max(0, -Math.floor(Math.log10(step) + 1e-9));
  const marks = [];
  for (let number = Math.ceil(view.from / unit / step); ; number++) {
    const time = number * step * unit;
    if (time > view.to) return marks;
    marks.push({ time, label: (number * step).toFixed(digits) });
  }
}

/** The next number that is 1, 2 or 5 times a power of ten. */
function roundUp(number) {
  const power = 10 ** Math.floor(Math.log10(number));
  return power * ([1, 2, 5].find((factor) => factor * power >= number * 0.999999) ?? 10);
}

/** A time since the run began, in seconds, or `line 5` in a history without times. */
function moment({ recording: { counts, tick } }, time) {
  return counts ? `${counts} ${Math.round(time * tick)}` : `${((time * tick) / 1e9).toFixed(4)} s`;
}

/** A length of time in its natural unit, with three digits. */
function duration(view, ticks) {
  const nanoseconds = ticks * view.recording.tick;
  const units = [[1e9, "s"], [1e6, "ms"], [1e3, "µs"], [1, "ns"]];
  const [size, unit] = units.find(([size]) => nanoseconds >= size) ?? [1, "ns"];
  const number = nanoseconds / size;
  return `${number >= 100 ? Math.round(number) : Number(number.toPrecision(3))} ${unit}`;
}
