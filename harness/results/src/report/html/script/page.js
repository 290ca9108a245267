// Starts the timeline and connects it with mouse, touch, keyboard, tools and address.

const element = (id) => document.getElementById(id);

async function start() {
  performance.mark("begun");
  const recording = await unpack(element("recording").textContent);
  performance.mark("unpacked");
  // The timeline replaces the static charts, which need no script.
  element("static").hidden = true;
  element("timeline").hidden = false;
  const view = new View(recording);
  const shown = { hidden: null };
  view.width = element("charts").clientWidth;
  const { operations, messages } = addCharts(view, shown);
  const selection = new Selector(view, operations, messages);
  connectTools(view, shown, operations, selection);
  if (messages) connectKinds(view, messages);
  connectPointer(view, operations, messages, selection);
  connectKeyboard(view, selection);
  new ResizeObserver(([{ contentRect }]) => {
    if (contentRect.width === 0) return; // It is not shown now.
    view.width = element("charts").clientWidth;
    view.redraw();
  }).observe(element("charts"));
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
    view.readColours();
    view.redraw();
  });
  view.draw();
  performance.mark("drawn");
  selection.followAddress();
  window.addEventListener("hashchange", () => selection.followAddress());
  // A link to the current address changes nothing by itself.
  document.addEventListener("click", ({ target }) => {
    if (target.hash && target.hash === location.hash) selection.followAddress();
  });
}

function addCharts(view, shown) {
  const { recording } = view;
  view.charts.push(() => drawOverview(view));
  addChart(view, element("axis"), 50, axisChart(view));
  const operations = new Operations(view, shown, element("operations"), element("rows"));
  operations.arrange("process");
  element("with-times").hidden = recording.counts !== null;
  if (recording.counts === null) {
    addChart(view, element("latency"), 150, latencyChart(view, shown));
    addChart(view, element("rate"), 80, rateChart(view, shown));
  }
  for (const help of document.querySelectorAll(".with-logs")) {
    help.hidden = recording.logs.length === 0;
  }
  element("with-copies").hidden = recording.disks === 0;
  addChart(view, element("copies"), (recording.disks + 1) * ROW_HEIGHT, copiesChart(view, shown));
  element("with-roles").hidden = recording.roles.length === 0;
  addChart(view, element("roles"), recording.roles.length * ROW_HEIGHT, rolesChart(view));
  element("with-address").hidden = recording.address.length === 0;
  addChart(view, element("address"), ROW_HEIGHT, addressChart(view));
  const hasMessages = recording.messages.rows > 0;
  element("with-messages").hidden = !hasMessages;
  element("with-kinds").hidden = !hasMessages;
  const messages = hasMessages ? new Messages(view, element("messages")) : null;
  return { operations, messages };
}

/** The least room for the name of a fault or a phase, in pixels. */
const LABEL_WIDTH = 56;

/** Draws the time axis with the names of phases and faults. */
function axisChart(view) {
  const { phases, faults } = view.recording;
  const names = (context, list, y) => {
    // What began before the window stands at its edge. Names at one place are joined.
    const labels = [];
    for (const [name, time] of list.filter(([, time]) => time < view.to)) {
      const [x, last] = [Math.max(view.x(time), LEFT), labels.at(-1)];
      if (!last || x - last.x >= LABEL_WIDTH) labels.push({ x, name });
      else if (last.name.length < 200) last.name += `; ${name}`;
    }
    labels.forEach(({ x, name }, i) => {
      const room = (labels[i + 1]?.x ?? view.width - RIGHT) - x - 8;
      const fitting = Math.floor((name.length * room) / context.measureText(name).width);
      const text = fitting < name.length ? `${name.slice(0, Math.max(fitting - 2, 0))}…` : name;
      context.fillText(text, x + 3, y);
    });
  };
  const paint = (context) => {
    const { colours } = view;
    context.fillStyle = colours.dim;
    for (const { time, label } of timeMarks(view)) context.fillText(label, view.x(time) + 3, 8);
    context.fillStyle = colours.ink;
    const inForce = faults.filter(({ to }) => (to ?? Infinity) >= view.from);
    const since = phases.filter(([, time], i) => (phases[i + 1]?.[1] ?? Infinity) > view.from);
    names(context, inForce.map(({ action, from }) => [action, from]).sort((a, b) => a[1] - b[1]), 40);
    context.fillStyle = colours.dim;
    names(context, since, 24);
  };
  paint.labels = (context) => drawName(context, view, view.recording.counts ?? "s", 8);
  return paint;
}

/** Height of the overview, in pixels. */
const OVERVIEW_HEIGHT = 22;

/** Draws the whole recording in small: faults, violations, and what the window shows of it. */
function drawOverview(view) {
  const { recording, colours } = view;
  const context = clear(view, element("overview"), OVERVIEW_HEIGHT);
  const x = (time) => LEFT + (time / recording.end) * (view.width - LEFT - RIGHT);
  context.fillStyle = colours.card;
  context.fillRect(LEFT, 0, view.width - LEFT - RIGHT, OVERVIEW_HEIGHT);
  context.globalAlpha = 0.45;
  context.fillStyle = colours.band;
  for (const { from, to } of recording.faults) {
    context.fillRect(x(from), 8, Math.max(x(to ?? recording.end) - x(from), 1), 6);
  }
  context.globalAlpha = 1;
  context.fillStyle = colours.bad;
  for (const { time } of recording.violations) {
    if (time !== null) context.fillRect(x(time) - 1, 0, 2, OVERVIEW_HEIGHT);
  }
  context.strokeStyle = colours.ink;
  context.lineWidth = 1.5;
  const width = Math.max(x(view.to) - x(view.from) - 2, 3);
  context.strokeRect(x(view.from) + 1, 1, width, OVERVIEW_HEIGHT - 2);
}

/** An operation with all that is known of it, line by line. */
function describeInFull(view, i) {
  const { recording } = view;
  const { operations, names } = recording;
  const name = (column) => nameOf(names[column], operations[column][i]);
  const [key, node, error] = ["key", "node", "error"].map(name);
  const outcome = OUTCOMES[operations.outcome[i]];
  const disks = (copies) => `durable on ${copies} of ${recording.disks} disks when acknowledged`;
  const line = operations.line ? ` (line ${operations.line[i]})` : "";
  const end = recording.counts
    ? ` at ${moment(view, operations.ended[i])}`
    : ` after ${duration(view, operations.took[i])}`;
  const took = outcome === "open" ? "" : end;
  return [
    describe(recording, i) + (key && ` of ${key}`),
    `${clientOf(recording, i)}${node && ` on ${node}`}${line}`,
    `${moment(view, operations.invoked[i])}, ${outcome}${took}${error && `: ${error}`}`,
    ...(operations.copies[i] > 0 ? [disks(operations.copies[i] - 1)] : []),
  ];
}

function connectTools(view, shown, operations, selection) {
  const { recording } = view;
  if (recording.operations.client) element("group").options[0].label = "client";
  for (const name of recording.names.f) element("function").append(new Option(name, name));
  const filter = () => {
    const f = recording.names.f.indexOf(element("function").value) + 1;
    shown.hidden = leftOut(recording, element("search").value);
    if (f > 0) {
      shown.hidden ??= new Uint8Array(recording.operations.rows);
      recording.operations.f.forEach((own, i) => (shown.hidden[i] |= own !== f));
    }
    operations.arrange(element("group").value);
    const left = shown.hidden?.reduce((count, isHidden) => count - isHidden, shown.hidden.length);
    const found = left === 1 ? "1 operation found" : `${left} operations found`;
    element("found").textContent = shown.hidden ? found : drawnPart(recording);
    view.redraw();
  };
  element("group").addEventListener("change", filter);
  element("function").addEventListener("change", filter);
  element("search").addEventListener("input", filter);
  const buttons = {
    in: () => view.zoom(0.5),
    out: () => view.zoom(2),
    whole: () => view.show(0, recording.end),
    previous: () => selection.stepViolation(-1),
    next: () => selection.stepViolation(1),
  };
  for (const [id, act] of Object.entries(buttons)) element(id).addEventListener("click", act);
  element("previous").hidden = element("next").hidden = recording.violations.length === 0;
  element("found").textContent = drawnPart(recording);
}

/** Says which operations are drawn if not all are. */
function drawnPart({ operations, all, first }) {
  if (operations.rows === all) return "";
  return `Only operations ${first} to ${first + operations.rows - 1} of ${all} are drawn.`;
}

function connectKeyboard(view, selection) {
  const keys = {
    ArrowLeft: () => view.pan(-0.2),
    ArrowRight: () => view.pan(0.2),
    "+": () => view.zoom(0.5),
    "=": () => view.zoom(0.5),
    "-": () => view.zoom(2),
    0: () => view.show(0, view.recording.end),
    n: () => selection.stepViolation(1),
    p: () => selection.stepViolation(-1),
    "]": () => selection.stepOperation(1),
    "[": () => selection.stepOperation(-1),
    j: () => selection.stepRow(1),
    k: () => selection.stepRow(-1),
    l: () => selection.openLogs(),
    Escape: () => selection.logs.close(),
    "/": () => element("search").focus(),
  };
  element("charts").addEventListener("keydown", (event) => {
    const act = keys[event.key];
    if (!act || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    act();
  });
}

/** Lets the reader choose the type of messages. */
function connectKinds(view, messages) {
  const { kind } = view.recording.messageNames;
  for (const name of [...kind].sort()) element("kind").append(new Option(name, name));
  element("kind").addEventListener("change", () => {
    messages.kind = kind.indexOf(element("kind").value) + 1;
    view.redraw();
  });
}

/** Moves and zooms by mouse and touch, and shows what lies under the pointer. */
function connectPointer(view, operations, messages, selection) {
  const charts = element("charts");
  const pointers = new Map();
  let moved = 0;
  charts.addEventListener("pointerdown", (event) => {
    if (event.target.tagName !== "CANVAS") return;
    pointers.set(event.pointerId, event.offsetX);
    moved = 0;
    if (event.target.id === "overview") jump(view, event.offsetX);
  });
  window.addEventListener("pointerup", (event) => pointers.delete(event.pointerId));
  window.addEventListener("pointercancel", (event) => pointers.delete(event.pointerId));
  charts.addEventListener("pointermove", (event) => {
    const x = event.clientX - charts.getBoundingClientRect().left;
    const before = pointers.get(event.pointerId);
    if (before !== undefined) {
      const others = [...pointers].filter(([id]) => id !== event.pointerId);
      pointers.set(event.pointerId, x);
      moved += Math.abs(x - before);
      if (event.target.id === "overview") jump(view, x);
      else if (others.length > 0) pinch(view, others[0][1], before, x);
      else view.show(view.from + (before - x) / view.scale, view.to + (before - x) / view.scale);
    }
    hover(view, operations, messages, event, x);
  });
  charts.addEventListener("pointerleave", () => {
    element("cursor").hidden = element("tip").hidden = true;
  });
  charts.addEventListener("click", (event) => {
    if (event.target.tagName !== "CANVAS" || event.target.id === "overview" || moved > 4) return;
    selection.logs.show(view.timeAt(Math.max(event.offsetX, LEFT)));
    if (event.target.id !== "operations") return;
    const i = operations.at(event.offsetX, event.offsetY);
    if (i >= 0) selection.pin(i);
  });
  charts.addEventListener("dblclick", (event) => view.zoom(0.4, event.offsetX));
  const wheel = (event) => {
    const isSideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
    if (!event.ctrlKey && !event.metaKey && !isSideways) return; // The page scrolls.
    event.preventDefault();
    if (isSideways) view.pan(event.deltaX / view.width);
    else view.zoom(1.002 ** event.deltaY, event.clientX - charts.getBoundingClientRect().left);
  };
  charts.addEventListener("wheel", wheel, { passive: false });
}

/** Moves the window to a place of the overview. */
function jump(view, x) {
  const middle = ((x - LEFT) / (view.width - LEFT - RIGHT)) * view.recording.end;
  const half = (view.to - view.from) / 2;
  view.show(middle - half, middle + half);
}

/** Zooms as two fingers move: one stays, the other one moves. */
function pinch(view, still, before, now) {
  const [old, distance] = [Math.abs(before - still), Math.abs(now - still)];
  if (old > 8 && distance > 8) view.zoom(old / distance, still);
}

/** Moves the cursor, and describes the operation or message under it. */
function hover(view, operations, messages, event, x) {
  const [cursor, tip] = [element("cursor"), element("tip")];
  const isOverLogs = event.target.closest("#logs-panel") !== null;
  cursor.hidden = isOverLogs || x < LEFT || x > view.width - RIGHT;
  cursor.style.transform = `translateX(${x}px)`;
  cursor.firstElementChild.textContent = moment(view, view.timeAt(x));
  cursor.classList.toggle("left", x > view.width - 100);
  let lines = [];
  if (event.target.id === "operations") {
    const i = operations.at(event.offsetX, event.offsetY);
    if (i >= 0) lines = describeInFull(view, i);
  } else if (event.target.id === "messages") {
    const i = messages.at(event.offsetX, event.offsetY);
    if (i >= 0) lines = messages.describe(i);
  } else if (event.target.id === "axis") {
    const time = view.timeAt(x);
    const inForce = view.recording.faults.filter((f) => f.from <= time && (f.to ?? Infinity) >= time);
    lines = inForce.map(({ id, action, effect }) => `${id}: ${action}; ${effect}`);
  }
  tip.hidden = lines.length === 0;
  tip.textContent = lines.join("\n");
  const top = event.clientY - element("charts").getBoundingClientRect().top;
  const left = Math.min(x + 14, Math.max(view.width - tip.offsetWidth - 4, 0));
  tip.style.transform = `translate(${left}px, ${top + 16}px)`;
}

start().catch((error) => {
  // The static charts stay.
  element("static").hidden = false;
  element("timeline").hidden = true;
  console.error(error);
});
