/** The input-handling half of the page's script, as plain browser JavaScript. */
export const controlsScript: string = `
const byId = (id) => document.getElementById(id);
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const { nodes, events, spans, messages, calls, periods, culprit, end } = JSON.parse(byId("data").textContent).lanes;
const list = byId("list"), filter = byId("filter");
const violationAt = events.findIndex((event) => event[4] === "violation");
const groups = Object.keys(tints).filter((group) => group !== "violation" && events.some((event) => event[4] === group));
const isAboutAudit = events[violationAt - 1]?.[4] === "audit" && !/^(linearizability|undecided|nothing acknowledged):/.test(events[violationAt][3]);
const chosen = new Set(["violation", ...groups.filter((group) => group !== "other" && (group !== "audit" || isAboutAudit))]);
let from = 0, to = 1, now = -1, drag = null, shown = [], isShown = [];

for (const group of groups) {
  const box = make("input", { type: "checkbox", name: group, checked: chosen.has(group) });
  box.onchange = () => { if (box.checked) chosen.add(group); else chosen.delete(group); choose(); refresh(); };
  // The checkboxes double as the legend.
  box.style.accentColor = "var(--" + tints[group] + ")";
  byId("groups").appendChild(make("label")).append(box, group);
}

// Link each operation in the failure message to its call.
const why = document.querySelector("#why pre");
why?.replaceChildren(...why.textContent.split(/(called [0-9]+)/).map((part) => {
  const call = calls.find(([called]) => events[called][3].split(/:| on /)[0] === part);
  return call === undefined ? part : make("a", { textContent: part, onclick: () => reveal(call[0]) });
}));

// Link to the responding node's last restart or restore, which may be the distant cause.
const rebuilt = events.findLastIndex(([, node, kind], at) => at < culprit && node === events[violationAt][1] && /^node:restored?$/.test(kind));
if (rebuilt >= 0) {
  const [time, node, kind] = events[rebuilt];
  const textContent = (kind === "node:restored" ? "restored a snapshot" : "started") + " at " + Math.round(time) + " ms";
  why?.prepend("Response from " + node + ", which last ", make("a", { id: "rebuilt", textContent, onclick: () => reveal(rebuilt) }), ".", make("br"));
}

function choose() {
  const words = filter.value.toLowerCase().split(" ").filter(Boolean);
  isShown = events.map(([, node, kind, detail, group]) =>
    chosen.has(group) && words.every((word) => (node + " " + kind + " " + detail).toLowerCase().includes(word)));
  shown = events.flatMap((_, at) => (isShown[at] ? [at] : []));
}

const formatDetail = ([, , kind, detail]) => (kind.startsWith("sent:") ? detail : kind + " " + detail);

function refresh() {
  // A filter searches the whole run, not only the visible range.
  const visible = filter.value === "" ? shown.filter((at) => isInView(events[at][0])) : shown;
  const center = Math.max(0, visible.findLastIndex((at) => at <= now));
  list.replaceChildren(...visible.slice(Math.max(0, center - 250), center + 500).map((at) => {
    const [time, node, , , group] = events[at];
    const item = make("li", { className: (at === now ? "now " : "") + (at === violationAt || at === culprit ? "bad" : ""), onclick: () => go(at) });
    item.append(...[["time", time.toFixed(3)], ["b", node], ["span", formatDetail(events[at])]].map(([tag, textContent]) => make(tag, { textContent })));
    item.style.borderColor = "var(--" + tints[group] + ")";
    return item;
  }));
  const more = visible.length - center - 500;
  if (more > 0) list.appendChild(make("li", { onclick: () => go(visible[center + 500]) })).append(make("time"), make("b"), more + " more…");
  list.querySelector(".now")?.scrollIntoView({ block: "center" });
  draw();
}

function centerOn(time) { [from, to] = [time - (to - from) / 2, time + (to - from) / 2]; }

function go(at) {
  now = at;
  if (!isInView(events[at][0])) centerOn(events[at][0]);
  refresh();
}

// Selects an event, clearing any filter that hides it.
function reveal(at) {
  const group = events[at][4];
  if (!isShown[at]) filter.value = "";
  if (!chosen.has(group)) document.getElementsByName(group)[0].click();
  choose();
  go(at);
}

function step(by) {
  const next = by > 0 ? shown.find((at) => at > now) : shown.findLast((at) => now < 0 || at < now);
  if (next !== undefined) go(next);
}

function zoom(factor, around = now >= 0 && isInView(events[now][0]) ? events[now][0] : (from + to) / 2) {
  const width = Math.min(end * 1.1 + 1, Math.max(0.01, (to - from) * factor));
  from = around - (width * (around - from)) / (to - from);
  to = from + width;
  refresh();
}

function all() { [from, to] = [0, Math.max(end * 1.01, 1)]; refresh(); }

// Shows the whole offending call and about 40 messages before the violation.
function toViolation() {
  if (violationAt < 0) return;
  const time = events[violationAt][0];
  const earlier = messages.filter(([at]) => at < violationAt).at(-40)?.[0] ?? 0;
  const called = calls.find(([, returned]) => culprit >= 0 && returned === culprit)?.[0] ?? violationAt;
  const width = Math.max(5, time - events[earlier][0], 1.2 * (time - events[called][0]));
  [from, to] = [time - 1.05 * width, time + width / 4];
  reveal(violationAt);
}

// Returns the event whose dot, bar or arrow is under the pointer, if any.
function pointedAt({ offsetX, offsetY }) {
  let best, least = 8;
  for (const [at, x1, y1, x2, y2] of targets) {
    const [dx, dy, px, py] = [x2 - x1, y2 - y1, offsetX - x1, offsetY - y1];
    const share = Math.min(1, Math.max(0, (px * dx + py * dy) / (dx * dx + dy * dy || 1)));
    const distance = Math.hypot(px - share * dx, py - share * dy);
    if (distance <= least) [best, least] = [at, distance];
  }
  return best;
}

const pointerFraction = ({ offsetX }) => (offsetX - margin) / (wide - margin);
canvas.onwheel = (event) => { event.preventDefault(); zoom(event.deltaY > 0 ? 1.25 : 0.8, from + pointerFraction(event) * (to - from)); };
canvas.onpointerdown = (event) => { drag = { px: event.offsetX, from, to, moved: false }; canvas.setPointerCapture(event.pointerId); };
canvas.onpointermove = (event) => {
  if (drag === null) {
    const pointed = events[pointedAt(event)];
    canvas.title = pointed === undefined ? "" : pointed[1] + " " + formatDetail(pointed);
    return;
  }
  const shift = ((event.offsetX - drag.px) / (wide - margin)) * (drag.to - drag.from);
  drag.moved ||= Math.abs(event.offsetX - drag.px) > 3;
  [from, to] = [drag.from - shift, drag.to - shift];
  draw();
};
canvas.onpointerup = (event) => {
  const clicked = drag !== null && !drag.moved, at = clicked ? pointedAt(event) : undefined;
  drag = null;
  if (clicked && event.offsetY < overview) centerOn(pointerFraction(event) * end);
  if (at === undefined) refresh(); else go(at);
};
filter.oninput = () => { choose(); refresh(); };
byId("all").onclick = all;
byId("back").onclick = () => step(-1);
byId("forth").onclick = () => step(1);
byId("culprit").onclick = toViolation;
byId("culprit").disabled = violationAt < 0;
addEventListener("keydown", (event) => {
  if (event.target === filter || event.ctrlKey || event.metaKey || event.altKey) return;
  const keys = { ArrowLeft: () => step(-1), ArrowRight: () => step(1), "+": () => zoom(0.6), "-": () => zoom(1.6), a: all, v: toViolation };
  keys[event.key]?.();
});
new ResizeObserver(draw).observe(canvas);
matchMedia("(prefers-color-scheme: dark)").onchange = draw;
choose();
if (violationAt < 0) all(); else toViolation();
`;
