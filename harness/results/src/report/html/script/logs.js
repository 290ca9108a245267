// The merged logs below the timeline. `quotes.rs` writes their rows.
/* global element, firstFrom, moment */
/* exported Logs */

/** How many rows are in the page on each side of the selected one. */
const LOG_REACH = 150;

/** Shows the logs at a moment. Log text only ever becomes `textContent`. */
class Logs {
  constructor(view) {
    const part = (name) => document.getElementById(`logs-${name}`);
    Object.assign(this, { view, part, time: 0, rows: [], middle: 0 });
    part("caveats").textContent = view.recording.logCaveats.join("; ");
    part("filter").addEventListener("input", () => this.show(this.time));
    part("marked").addEventListener("change", () => this.show(this.time));
    part("earlier").addEventListener("click", () => this.list(this.middle - LOG_REACH));
    part("later").addEventListener("click", () => this.list(this.middle + LOG_REACH));
    part("close").addEventListener("click", () => this.close());
    part("panel").addEventListener("keydown", ({ key }) => key === "Escape" && this.close());
    // The panel lies among the charts, whose keys and gestures do not apply to it.
    for (const type of ["keydown", "dblclick", "wheel"]) {
      part("panel").addEventListener(type, (event) => event.stopPropagation(), { passive: true });
    }
  }

  /** Moves the logs to a moment if they are open. */
  follow(time) {
    if (!this.part("panel").hidden) this.show(time);
  }

  focus() {
    this.part("scroller").focus();
  }

  close() {
    element("charts").focus({ preventScroll: true });
    this.part("panel").hidden = true;
    this.view.logTime = null;
    this.view.redraw();
  }

  show(time) {
    const { view, part } = this;
    if (view.recording.logs.length === 0) return;
    const words = part("filter").value.toLowerCase().split(/\s+/).filter(Boolean);
    const onlyMarked = part("marked").checked;
    this.rows = view.recording.logs.filter(([, style, , , source, text]) => {
      if (style !== "plain" && style !== "marked") return true;
      if (onlyMarked && style === "plain") return false;
      return words.every((word) => `${source} ${text}`.toLowerCase().includes(word));
    });
    this.time = view.logTime = time;
    part("title").textContent = `Logs at ${moment(view, time)}`;
    part("panel").hidden = false;
    this.list(firstFrom(this.rows.map(([at]) => at), time));
    view.redraw();
  }

  /** Puts the rows around one into the page, and scrolls to that one. */
  list(middle) {
    const { rows, part } = this;
    this.middle = Math.max(Math.min(middle, rows.length - 1), 0);
    const [first, end] = [Math.max(this.middle - LOG_REACH, 0), this.middle + LOG_REACH];
    const items = rows.slice(first, end).map(([, style, ...cells]) => {
      const item = Object.assign(document.createElement("li"), { className: style });
      for (const textContent of cells) {
        item.append(Object.assign(document.createElement("span"), { textContent }), " ");
      }
      return item;
    });
    part("lines").replaceChildren(...items);
    part("earlier").hidden = first === 0;
    part("later").hidden = end >= rows.length;
    const [selected, scroller] = [items[this.middle - first], part("scroller")];
    selected?.classList.add("here");
    scroller.scrollTop = (selected?.offsetTop ?? 0) - scroller.clientHeight / 2;
  }
}
