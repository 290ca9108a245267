// What the reader has selected, which the address of the page names.
/* global Logs, OK, describeInFull, element, firstFrom */
/* exported Selector */

/** Selects operations, incidents and violations. */
class Selector {
  constructor(view, operations, messages) {
    Object.assign(this, { view, operations, messages, logs: new Logs(view) });
    /** The number of the violation that is shown, from 1; 0 for none. */
    this.violation = 0;
    /** The place in the history of the first operation that is drawn. */
    this.first = view.recording.first;
  }

  /** Shows what the address names: `#op=17`, `#incident=2` or `#violation=1`. */
  followAddress() {
    const [, kind, number] = /^#(op|incident|violation)=(\d+)$/.exec(location.hash) ?? [];
    if (kind === undefined) return;
    if (kind === "op") this.showOperation(Number(number));
    if (kind === "incident") this.showIncident(Number(number));
    if (kind === "violation") this.showViolation(Number(number));
    element("timeline").scrollIntoView();
    element("charts").focus({ preventScroll: true });
  }

  /** Selects an operation that is drawn, and puts it into the address. */
  pin(i) {
    history.replaceState(null, "", `#op=${i + this.first}`);
    this.select(i);
  }

  /** Goes to the next violation, or to the previous one, and puts it into the address. */
  stepViolation(by) {
    const count = this.view.recording.violations.length;
    if (count === 0) return;
    const from = this.violation === 0 && by < 0 ? 1 : this.violation;
    const number = ((from - 1 + by + count) % count) + 1;
    history.replaceState(null, "", `#violation=${number}`);
    this.showViolation(number);
  }

  /** Selects the next operation of the same row, or the previous one. */
  stepOperation(by) {
    const { rows, selected } = this.operations;
    const row = rows[this.operations.rowOf(selected)]?.operations;
    this.moveTo(row ? row[firstFrom(row, selected) + by] : this.firstChoice());
  }

  /** Selects the nearest operation of the row below, or of the row above. */
  stepRow(by) {
    const { operations } = this;
    const row = operations.rowOf(operations.selected);
    if (row < 0) return this.moveTo(this.firstChoice());
    const time = this.view.recording.operations.invoked[operations.selected];
    this.moveTo(operations.nearest(row + by, time));
  }

  /** Opens the logs at the selected operation, or else in the middle of the window. */
  openLogs() {
    const { from, to, recording } = this.view;
    this.logs.show(recording.operations.invoked[this.operations.selected] ?? (from + to) / 2);
    this.logs.focus();
  }

  /** The operation with which the keys begin: one of the proof, or else one in the window. */
  firstChoice() {
    const { operations, view } = this;
    const proof = [...operations.marked].findLast((i) => operations.rowOf(i) >= 0);
    return proof ?? operations.nearest(0, (view.from + view.to) / 2);
  }

  /** Pins an operation, if there is one, and moves the window if it lies outside. */
  moveTo(i) {
    if (i === undefined) return;
    const { from, to, recording } = this.view;
    const { invoked, ended } = recording.operations;
    const half = (to - from) / 2;
    if (ended[i] < from || invoked[i] > to) this.view.show(invoked[i] - half, invoked[i] + half);
    this.pin(i);
  }

  select(i) {
    const { operations, view } = this;
    operations.selected = i;
    operations.reveal(i);
    this.logs.follow(view.recording.operations.invoked[i]);
    this.say([`Operation ${i + this.first}`, ...describeInFull(view, i)].join(" · "));
  }

  showOperation(place) {
    const { operations, end } = this.view.recording;
    const { invoked, ended } = operations;
    const i = place - this.first;
    this.operations.selected = -1;
    if (!(i in invoked)) return this.say(`Operation ${place} is not drawn.`);
    const margin = Math.max((ended[i] - invoked[i]) * 4, end / 1000);
    this.view.show(invoked[i] - margin, ended[i] + margin);
    this.select(i);
  }

  showIncident(number) {
    const [from, to] = this.view.recording.incidents[number - 1] ?? [];
    if (from === undefined) return this.say(`There is no incident ${number}.`);
    this.operations.selected = -1;
    this.view.show(from - (to - from) / 4, to + (to - from) / 4);
    this.logs.show(from);
    this.say(`Incident ${number}`);
  }

  showViolation(number) {
    const { violations, operations } = this.view.recording;
    const violation = violations[number - 1];
    if (!violation) return this.say(`There is no violation ${number}.`);
    const { check, summary, time, outage } = violation;
    const drawn = violation.operations.map((place) => place - this.first);
    const proof = drawn.filter((i) => i in operations.invoked);
    // The successes around an outage only show when it began and ended.
    const wrong = proof.filter((i) => !outage || operations.outcome[i] !== OK);

    this.violation = number;
    this.operations.selected = -1;
    this.operations.marked = new Set(wrong);
    this.messages?.explain(proof);
    this.view.moment = time;
    if (time !== null) this.logs.show(time);
    const times = proof.flatMap((i) => [operations.invoked[i], operations.ended[i]]);
    this.showAll(time === null ? times : [...times, time, ...(outage ?? [])]);
    if (wrong.length > 0) this.operations.reveal(wrong.at(-1));
    this.say(`Violation ${number} of ${violations.length}, ${check}: ${summary}`);
  }

  /** Fits the window to some times. */
  showAll(times) {
    if (times.length === 0) return;
    const from = Math.min(...times);
    const to = Math.max(...times);
    const margin = Math.max((to - from) / 8, this.view.recording.end / 2000);
    this.view.show(from - margin, to + margin);
  }

  say(text) {
    element("selected").textContent = text;
    this.view.redraw();
  }
}
