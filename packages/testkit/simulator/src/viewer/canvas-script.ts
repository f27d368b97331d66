/**
 * The rendering half of the page's script, as plain browser JavaScript. Reads the state that
 * `controlsScript` maintains.
 */
export const canvasScript: string = `
const canvas = document.querySelector("canvas"), pen = canvas.getContext("2d");
const margin = 58, overview = 22, axis = 42, row = 16, callRows = 6;
const tints = { client: "message", fault: "fault", loss: "bad", process: "ink", role: "ink", vote: "candidate", append: "append", heartbeat: "faint",
  request: "request", snapshot: "snapshot", commit: "leader", log: "follower", operator: "message", audit: "faint", other: "faint", violation: "bad" };
const roleTints = { leader: "leader", candidate: "candidate", preCandidate: "candidate", follower: "follower", paused: "fault" };
// State of the current frame: size, labels, and click targets as [event, x1, y1, x2, y2].
let wide = 0, high = 0, colors = {}, labels = [], targets = [];
const color = (name) => (colors[name] ??= getComputedStyle(document.documentElement).getPropertyValue("--" + name).trim());
const faultRows = () => Math.max(1, Math.min(5, periods.length));
const lanesTop = () => axis + faultRows() * row + 6, lanesBottom = () => high - callRows * row - 8;
const laneHeight = () => (lanesBottom() - lanesTop()) / Math.max(1, nodes.length);
const x = (time) => margin + ((time - from) / (to - from)) * (wide - margin);
const y = (node) => lanesTop() + (nodes.indexOf(node) + 0.5) * laneHeight();
const isInView = (begin, finish = begin) => finish >= from && begin <= to;
const cut = (words, most) => (words.length > most ? words.slice(0, most - 13) + "…" + words.slice(-12) : words);

function ink(tint, alpha = 1) { pen.fillStyle = pen.strokeStyle = color(tint); pen.globalAlpha = alpha; }
function line(x1, y1, x2, y2, width = 1, dash = []) {
  pen.lineWidth = width; pen.setLineDash(dash);
  pen.beginPath(); pen.moveTo(x1, y1); pen.lineTo(x2, y2); pen.stroke();
}
function cross(px, py) { line(px - 3, py - 3, px + 3, py + 3); line(px - 3, py + 3, px + 3, py - 3); }
function dot(px, py, radius) { pen.beginPath(); pen.arc(px, py, radius, 0, 7); pen.fill(); }
// Lower ranks win when space is short. Each label has a list of candidate positions.
function label(rank, words, tint, ...places) { labels.push({ rank, words, tint, places }); }

function draw() {
  const scale = devicePixelRatio || 1;
  [wide, high, colors, labels, targets] = [canvas.clientWidth, canvas.clientHeight, {}, [], []];
  [canvas.width, canvas.height] = [wide * scale, high * scale];
  pen.scale(scale, scale);
  pen.font = "11px system-ui, sans-serif";
  pen.textBaseline = "middle";
  for (const part of [drawAxis, drawPeriods, drawMessages, drawSpans, drawCalls, drawEvents, drawCursors, drawLabels, drawMargin, drawOverview]) part();
}

function drawAxis() {
  ink("band");
  pen.fillRect(0, axis, wide, lanesTop() - axis);
  pen.fillRect(0, lanesBottom(), wide, high);
  const rough = (to - from) / (wide / 95), power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= rough);
  for (let time = Math.ceil(Math.max(0, from) / step) * step; time <= to; time += step) {
    ink("line", 0.6); line(x(time), overview + 6, x(time), high);
    label(0, Number(time.toFixed(3)) + " ms", "faint", [x(time) + 4, axis - 9]);
  }
}

// Draws a bar in the first row without bars or labels, or else in the row that frees up first.
function bar(rows, top, begin, finish, words) {
  const left = Math.max(margin, x(begin)), right = Math.max(left + 3, Math.min(wide, x(finish))), length = pen.measureText(words).width + 10;
  const free = rows.find((one) => Math.max(one.bars, one.words) <= left) ?? rows.reduce((a, b) => (b.bars < a.bars ? b : a));
  const start = right - left > 30 ? left + 4 : right + 3, middle = top + (rows.indexOf(free) + 0.5) * row;
  // Drop a label that would overlap this bar and appear to belong to it.
  if (free.words - 10 > left) free.places.length = 0;
  Object.assign(free, { bars: Math.max(free.bars, right + 2), words: start + length, places: [[start, middle]] });
  pen.fillRect(left, middle - 7, right - left, 14);
  return { left, right, middle, places: free.places };
}
const emptyRows = (length) => Array.from({ length }, () => ({ bars: 0, words: 0, places: [] }));

function drawPeriods() {
  if (!chosen.has("fault")) return;
  const rows = emptyRows(faultRows());
  for (const [begin, finish, what] of periods) {
    if (!isInView(begin, finish)) continue;
    ink("fault", 0.3);
    labels.push({ rank: 1, words: what, tint: "ink", places: bar(rows, axis + 3, begin, finish, what).places });
  }
}

function drawSpans() {
  for (const [lane, begin, finish, role, term] of spans) {
    if (!isInView(begin, finish) || (role === "down" && begin === 0)) continue;
    const left = Math.max(margin, x(begin)), width = Math.max(1, Math.min(wide, x(finish)) - left), middle = y(nodes[lane]);
    if (role === "down") { ink("faint"); line(left, middle, left + width, middle, 1, [2, 4]); }
    else {
      ink("ground"); pen.fillRect(left, middle - 7, width, 14);
      ink(roleTints[role], role === "leader" ? 1 : 0.35); pen.fillRect(left, middle - 7, Math.max(1, width - 1), 14);
    }
    const choices = role === "down" ? [role] : [role + ", term " + term, String(term)];
    const words = choices.find((some) => pen.measureText(some).width + 8 < width);
    if (words !== undefined) label(0, words, { leader: "ground", down: "faint" }[role] ?? "ink", [left + 4, middle]);
  }
}

function drawMessages() {
  const seen = messages.filter(([at, , arrival]) => isShown[at] && isInView(events[at][0], arrival ?? events[at][0]));
  const isCrowded = seen.length > wide / 3, strength = Math.max(0.12, Math.min(0.9, wide / 6 / seen.length));
  for (const [at, peer, arrival, words] of seen) {
    const [time, node, , , group] = events[at], side = Math.sign(y(peer) - y(node)), isLost = arrival === null;
    const x1 = x(time), y1 = y(node) + 7 * side;
    const [x2, y2] = isLost ? [x1 + 8, y1 + side * laneHeight() * 0.35] : [x(arrival), y(peer) - 7 * side];
    const alpha = at === now || group === "snapshot" ? 1 : group === "heartbeat" ? strength / 2 : strength;
    ink(tints[group], alpha);
    line(x1, y1, x2, y2, at === now || group === "snapshot" ? 2 : 1, isLost ? [3, 2] : []);
    targets.push([at, x1, y1, x2, y2]);
    if (isLost) { ink("bad", Math.max(0.4, alpha)); cross(x2, y2); }
    if (isCrowded && at !== now) continue;
    const angle = Math.atan2(y2 - y1, x2 - x1);
    if (!isLost) for (const turn of [-0.4, 0.4]) line(x2, y2, x2 - 7 * Math.cos(angle + turn), y2 - 7 * Math.sin(angle + turn));
    const places = (isLost ? [1] : [0.5, 0.3, 0.7]).map((share) => [x1 + (x2 - x1) * share + 5, y1 + (y2 - y1) * share]);
    const clear = places.filter(([, py]) => nodes.every((other) => Math.abs(y(other) - py) > 13));
    label(at === now ? -1 : { snapshot: 2, vote: 3, heartbeat: 7 }[group] ?? 4, isLost ? words + " → " + peer : words, tints[group], ...clear);
  }
}

function drawCalls() {
  const rows = emptyRows(callRows);
  for (const [called, returned, node, what] of calls) {
    const [begin, client] = events[called], [finish, , kind] = events[returned] ?? [end];
    if (!(isShown[called] || isShown[returned]) || !isInView(begin, finish)) continue;
    const isCulprit = returned >= 0 && returned === culprit, isHighlighted = isCulprit || called === now || (now >= 0 && returned === now);
    const tint = isCulprit ? "bad" : { "call:ok": "message", "call:fail": "faint" }[kind] ?? "candidate";
    const words = (isHighlighted ? client + ": " : "") + cut(what.replace(/[?] [(].*/s, kind === "call:fail" ? "failed" : "?"), 44) + (node === "" ? "" : " on " + node);
    ink(tint, isHighlighted ? 0.5 : 0.3);
    const { left, right, middle, places } = bar(rows, lanesBottom() + 4, begin, finish, words);
    if (isHighlighted) label(-1, words, isCulprit ? "bad" : "message", ...places, [wide - pen.measureText(words).width - 4, middle]);
    else labels.push({ rank: 2, words, tint: "ink", places });
    targets.push([isShown[returned] ? returned : called, left, middle, right, middle]);
    ink(tint);
    if (isHighlighted && node !== "") for (const time of [begin, finish]) line(x(time), middle - 7, x(time), y(node) + 7, 1, [4, 3]);
  }
}

// Events that get a caption next to their dot, as [pattern, replacement, rank].
const captions = [[/^fault:(.*) .*/, "$1", 1], [/^node:restored /, "restored ", 1], [/^node:restore .*/, "starts", 2], [/^node:(truncate [^:]*).*/, "$1", 2],
  [/^raft:snapshot-available/, "snapshot", 5], [/^operator:ok /, "", 5], [/^raft:(commit|configuration)/, "$1", 6]];

function drawEvents() {
  const seen = shown.filter((at) => isInView(events[at][0])), maxRank = seen.length > wide ? 1 : 9;
  for (const at of seen) {
    const [time, node, kind, detail, group] = events[at];
    if (!nodes.includes(node) || kind.startsWith("sent:") || group === "violation" || group === "role") continue;
    const side = ["commit", "log", "operator", "loss"].includes(group) ? 1 : -1, px = x(time), py = y(node) + 13 * side;
    ink(tints[group], group === "loss" && seen.length > wide ? 0.25 : 1);
    if (group === "loss") cross(px, py); else dot(px, py, at === now ? 5 : group === "fault" ? 3.5 : 2);
    targets.push([at, px, py, px, py]);
    const words = kind + " " + detail, caption = captions.find(([pattern, , rank]) => rank <= maxRank && pattern.test(words));
    const places = [[px + 5, py + 2 * side], ...(laneHeight() > 70 ? [[px + 2, py + 15 * side]] : [])];
    if (caption !== undefined) label(caption[2], words.replace(caption[0], caption[1]), tints[group], ...places);
  }
}

function drawCursors() {
  for (const [at, tint] of [[now, "ink"], [violationAt, "bad"]]) {
    if (at < 0) continue;
    const [time, node] = events[at];
    ink(tint, 0.8); line(x(time), axis, x(time), high, at === violationAt ? 1.5 : 1);
    if (tint !== "bad") continue;
    ink(tint);
    if (nodes.includes(node)) dot(x(time), y(node), 6);
    label(-1, "violation", tint, [x(time) + 5, lanesTop() + 9], [x(time) - 55, lanesTop() + 9]);
  }
}

function drawLabels() {
  const taken = [];
  pen.setLineDash([]); pen.lineWidth = 3; pen.lineJoin = "round";
  for (const { words, tint, places } of labels.sort((a, b) => a.rank - b.rank)) {
    const width = pen.measureText(words).width;
    const isFree = ([px, py]) => !taken.some(([left, right, middle]) => px < right + 6 && px + width + 6 > left && Math.abs(py - middle) < 13);
    const place = places.find((one) => one[0] >= margin && one[0] + width <= wide && isFree(one));
    if (place === undefined) continue;
    taken.push([place[0], place[0] + width, place[1]]);
    if (tint !== "ground" && tint !== "ink") { ink("ground", 0.9); pen.strokeText(words, ...place); }
    ink(tint); pen.fillText(words, ...place);
  }
}

function drawMargin() {
  ink("ground"); pen.fillRect(0, 0, margin, high);
  ink("faint");
  for (const [name, middle] of [["run", overview / 2], ["faults", axis + 11], ["clients", lanesBottom() + 12]]) pen.fillText(name, 16, middle);
  ink("ink"); pen.font = "bold 12px system-ui, sans-serif";
  for (const node of nodes) pen.fillText(node, 16, y(node));
}

function drawOverview() {
  const at = (time) => margin + Math.min(1, Math.max(0, time / (end || 1))) * (wide - margin - 3);
  const strip = (begin, finish, top, height) => pen.fillRect(at(begin), top, Math.max(2, at(finish) - at(begin)), height);
  ink("band"); strip(0, end, 0, overview);
  ink("fault", 0.6);
  for (const [begin, finish] of periods) strip(begin, finish, 5, 4);
  for (const [time, , kind] of events) if (kind.startsWith("fault:")) strip(time, time, 5, 4);
  ink("leader", 0.7);
  for (const [, begin, finish, role] of spans) if (role === "leader") strip(begin, finish, 13, 4);
  ink("append", 0.18); strip(from, to, 0, overview);
  ink("bad");
  if (violationAt >= 0) strip(events[violationAt][0], events[violationAt][0], 0, overview);
}
`;
