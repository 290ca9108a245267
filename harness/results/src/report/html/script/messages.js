// Messages between nodes as a Lamport diagram: a line for each node, an arrow for each message.

/** Distance between the lines of two nodes, in pixels. */
const NODE_DISTANCE = 34;
/** More messages than these are only counted, because nobody could tell them apart. */
const ARROWS_MAX = 1500;
/** How far an arrow leans if the recording does not tell when its message arrived. */
const LEAN = 10;
/** How faint messages are that did not lead to the violation that is shown. */
const FAINT = 0.25;

class Messages {
  constructor(view, canvas) {
    this.view = view;
    const { node } = view.recording.messageNames;
    this.nodes = [...node].sort(byNames);
    /** The line of each number of a node. */
    this.lines = [0, ...node.map((name) => this.nodes.indexOf(name))];
    /** The number of the only type that is shown; 0 for all. */
    this.kind = 0;
    /** Whether each message can have led to the violation that is shown; null without one. */
    this.causes = null;
    const paint = (context) => this.draw(context);
    paint.labels = (context) =>
      this.nodes.forEach((name, line) => drawName(context, view, name, this.y(line)));
    addChart(view, canvas, this.nodes.length * NODE_DISTANCE, paint);
  }

  y(line) {
    return (line + 0.5) * NODE_DISTANCE;
  }

  /** Final reads would drown what came before, so their messages need a window of their own. */
  hiddenFrom() {
    const { from, recording } = this.view;
    const [, began] = recording.phases.find(([name]) => name === "final-reads") ?? [];
    return from < began ? began : Infinity;
  }

  /** The messages within the window, of the type that is shown. */
  shown() {
    const { from, to, recording } = this.view;
    const { time, kind } = recording.messages;
    const shown = [];
    const last = firstFrom(time, Math.min(to, this.hiddenFrom()));
    for (let i = firstFrom(time, from); i < last; i++) {
      if (this.kind === 0 || kind[i] === this.kind) shown.push(i);
    }
    return shown;
  }

  /**
   * Marks what can have led to operations: the messages that reached their nodes before they ended,
   * those that reached the senders of these before, and so on.
   */
  explain(operations) {
    const { messages, messageNames, operations: all, names } = this.view.recording;
    // Until when what reaches a node matters.
    const matters = new Float64Array(messageNames.node.length + 1).fill(-1);
    for (const i of operations) {
      const node = messageNames.node.indexOf(nameOf(names.node, all.node[i])) + 1;
      matters[node] = Math.max(matters[node], all.ended[i]);
    }
    this.causes = new Uint8Array(messages.rows);
    for (let i = messages.rows - 1; i >= 0; i--) {
      const { from, to, time, travelled } = messages;
      if (this.isLost(i) || to[i] === 0 || time[i] > matters[to[i]]) continue;
      this.causes[i] = 1;
      matters[from[i]] = Math.max(matters[from[i]], time[i] - travelled[i]);
    }
  }

  isLost(i) {
    const { messages, messageNames } = this.view.recording;
    return nameOf(messageNames.fate, messages.fate[i]) === "dropped";
  }

  draw(context) {
    const { view } = this;
    context.fillStyle = view.colours.dim;
    this.nodes.forEach((_, line) => context.fillRect(LEFT, this.y(line), view.width, 1));
    const shown = this.shown();
    if (shown.length > ARROWS_MAX) {
      const text = `${shown.length} messages: zoom in to see them`;
      const x = (view.width + LEFT - RIGHT - context.measureText(text).width) / 2;
      context.fillStyle = view.colours.page;
      context.fillRect(x - 8, this.y(0) + 7, context.measureText(text).width + 16, 20);
      context.fillStyle = view.colours.ink;
      context.fillText(text, x, this.y(0) + 17);
      return;
    }
    const isCause = (i) => this.causes === null || this.causes[i] === 1;
    for (const i of shown) {
      context.globalAlpha = isCause(i) ? 1 : FAINT;
      this.arrow(context, i);
    }
    context.globalAlpha = 1;
    this.names(context, shown.filter(isCause));
  }

  /** Writes the kinds of messages behind their senders, as far as there is room. */
  names(context, shown) {
    const { kind } = this.view.recording.messages;
    const free = new Map();
    context.fillStyle = this.view.colours.ink;
    for (const i of shown) {
      const [x, y, , endY] = this.ends(i);
      const place = y - 9 * Math.sign(endY - y);
      if (x < (free.get(place) ?? LEFT)) continue;
      const name = nameOf(this.view.recording.messageNames.kind, kind[i]);
      context.fillText(name, x, place);
      free.set(place, x + context.measureText(name).width + 8);
    }
  }

  /** Where the arrow of a message begins and ends. */
  ends(i) {
    const { from, to, time, travelled } = this.view.recording.messages;
    const x = this.view.x(time[i] - travelled[i]);
    const endX = travelled[i] > 0 ? this.view.x(time[i]) : x + LEAN;
    return [x, this.y(this.lines[from[i]]), endX, this.y(this.lines[to[i]])];
  }

  arrow(context, i) {
    const { view } = this;
    const { fate } = view.recording.messages;
    const isLost = this.isLost(i);
    let [x, y, endX, endY] = this.ends(i);
    // A message that was lost ends halfway, with a cross.
    if (isLost) [endX, endY] = [(x + endX) / 2, (y + endY) / 2];
    const down = Math.sign(endY - y);
    context.strokeStyle = isLost ? view.colours.bad : fate[i] ? view.colours.info : view.colours.ok;
    context.lineWidth = 1.2;
    context.setLineDash(fate[i] && !isLost ? [4, 3] : []);
    context.beginPath();
    context.moveTo(x, y);
    context.lineTo(endX, endY);
    context.stroke();
    context.setLineDash([]);
    context.beginPath();
    if (isLost) {
      context.moveTo(endX - 3, endY - 3);
      context.lineTo(endX + 3, endY + 3);
      context.moveTo(endX + 3, endY - 3);
      context.lineTo(endX - 3, endY + 3);
    } else {
      context.moveTo(endX - 4, endY - 4 * down);
      context.lineTo(endX, endY);
      context.lineTo(endX + 2, endY - 5 * down);
    }
    context.stroke();
  }

  /** The message at a place of the canvas; -1 if there is none. */
  at(x, y) {
    const shown = this.shown();
    if (shown.length > ARROWS_MAX) return -1;
    let [nearest, least] = [-1, 5];
    for (const i of shown) {
      const [fromX, fromY, toX, toY] = this.ends(i);
      const share = (y - fromY) / (toY - fromY);
      const distance = share < 0 || share > 1 ? Infinity : Math.abs(fromX + share * (toX - fromX) - x);
      if (distance < least) [nearest, least] = [i, distance];
    }
    return nearest;
  }

  /** A message in words. */
  describe(i) {
    const { messages, messageNames: names } = this.view.recording;
    const name = (list, column) => nameOf(names[list], messages[column][i]);
    const fate = name("fate", "fate") || "delivered immediately";
    const numbers = names.number.flatMap((name, place) => {
      const number = messages[`number${place}`][i];
      return number === 0 ? [] : [`${name} ${number - 1}`];
    });
    return [
      `${name("kind", "kind")} from ${name("node", "from")} to ${name("node", "to")}`,
      `${moment(this.view, messages.time[i])}, ${fate}${this.travel(i)}`,
      numbers.join(", "),
    ];
  }
  /** How long a message travelled, if that is known. */
  travel(i) {
    const travelled = this.view.recording.messages.travelled[i];
    return travelled > 0 ? `, after ${duration(this.view, travelled)}` : "";
  }
}
