/** The dashboard's browser code. It polls a `DashboardState` and renders it. */
export const script: string = String.raw`
"use strict";
const maxGapMs = 5000;
const byId = (id) => document.getElementById(id);
const color = (index) => "var(--series" + (index % 5) + ")";
const exact = (value) => (value === null ? "–" : value.toLocaleString("en"));
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const clockTime = (time) => new Date(time).toLocaleTimeString("en-GB");
let state = null;

function element(tag, className, ...children) {
  const node = document.createElement(tag);
  node.className = className;
  node.append(...children);
  return node;
}

function shape(tag, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}

/** Leaves unchanged content in place, so that text selections and focus survive a poll. */
function fill(parent, children) {
  const isSame = (child, index) => child.isEqualNode(parent.childNodes[index]);
  if (children.length !== parent.childNodes.length || !children.every(isSame))
    parent.replaceChildren(...children);
}

function formatBytes(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const unit = ["B", "KiB", "MiB", "GiB", "TiB"][power];
  return Number((bytes / 1024 ** power).toFixed(1)) + " " + unit;
}

function setHealth(tone, text) {
  byId("health").className = "badge " + tone;
  byId("health").textContent = text;
  document.title = [text, state?.cluster, "Octopii"].filter(Boolean).join(" · ");
}

function renderHeader({ cluster, leaderId, term, members }) {
  const up = members.filter(({ role }) => role !== "down" && role !== "stopped");
  const isDegraded = up.length < members.length || up.some(({ problems }) => problems.length > 0);
  if (leaderId === null) setHealth("bad", "No leader");
  else if (isDegraded) setHealth("warn", "Degraded");
  else setHealth("good", "Healthy");
  byId("cluster").textContent = cluster;
  const leader = leaderId === null ? "" : "Node " + leaderId + " is the leader · ";
  byId("summary").textContent =
    leader + "Term " + term + " · " + up.length + " of " + members.length + " up";
}

function renderDisk(disk) {
  if (disk === null) return ["–"];
  const { directoryBytes, freeBytes, totalBytes, dataBytes, maxDataBytes } = disk;
  const diskShare = totalBytes ? 1 - freeBytes / totalBytes : 0;
  const quotaShare = maxDataBytes ? dataBytes / maxDataBytes : 0;
  const share = Math.min(1, Math.max(diskShare, quotaShare));
  const bar = element("div", share >= 0.95 ? "bad" : share >= 0.8 ? "warn" : "accent");
  bar.style.width = Math.round(share * 100) + "%";
  const notes = [
    freeBytes === null ? "" : " · " + formatBytes(freeBytes) + " free",
    quotaShare > 0 ? " · " + Math.round(quotaShare * 100) + "% of quota" : "",
  ];
  return [formatBytes(directoryBytes), element("small", "", ...notes), element("div", "bar", bar)];
}

function renderMember(member, index) {
  const { id, role, problems, connectionError } = member;
  const dot = element("span", "dot");
  dot.style.background = color(index);
  const roleTone = { leader: "accent", follower: "", learner: "", down: "bad", stopped: "bad" };
  const notes = problems.map(({ reason, message }) => (reason === "alarm" ? "Alarm raised." : message));
  if (role === "down") notes.push("Not responding");
  const tone = role === "down" ? "bad" : notes.length > 0 ? "warn" : "good";
  const details = connectionError === null ? [] : [element("small", "", connectionError)];
  return element("tr", role,
    element("td", "", dot, "Node " + id),
    element("td", "", element("span", "badge " + (roleTone[role] ?? "warn"), role)),
    element("td", "muted", member.address ?? "–"),
    ...[member.term, member.appliedIndex, member.lag].map((n) => element("td", "number", exact(n))),
    element("td", "", ...renderDisk(member.disk)),
    element("td", tone, element("div", "", [...new Set(notes)].join(" ") || "OK"), ...details));
}

function renderEvent({ time, kind, text }) {
  const tone = { election: "accent", alarm: "bad", down: "bad", cleared: "good", up: "good" }[kind];
  const day = new Date(time).toLocaleDateString("en-GB", { day: "numeric", month: "short" });
  return element("li", "",
    element("time", "", day + " " + clockTime(time)),
    element("span", "badge " + tone, kind),
    element("span", "", text));
}

/** Splits a series into runs of consecutive points. */
function findRuns(samples, getValue) {
  const runs = [];
  let previous = -Infinity;
  for (const sample of samples) {
    const value = getValue(sample) ?? null;
    if (value === null) continue;
    if (sample.time - previous > maxGapMs) runs.push([]);
    runs.at(-1).push([sample.time, value]);
    previous = sample.time;
  }
  return runs;
}

function renderChart(id, series, figure, note) {
  const svg = byId(id).querySelector("svg");
  const [left, right, top, bottom] = [36, svg.clientWidth - 2, 8, svg.clientHeight - 22];
  const end = state.samples.at(-1).time;
  const samples = state.samples.filter(({ time }) => time <= end && time >= end - 300000);
  const start = Math.min(samples[0].time, end - 20000);
  const runs = series.map((getValue) => findRuns(samples, getValue));
  const highest = Math.max(2, ...runs.flat(2).map(([, value]) => value));
  const unit = 10 ** Math.floor(Math.log10(highest));
  const max = unit * [1, 2, 4, 6, 8, 10].find((step) => step * unit >= highest);
  const x = (time) => left + ((time - start) / (end - start)) * (right - left);
  const y = (value) => bottom - (value / max) * (bottom - top);
  const label = (x, y, anchor, text) => shape("text", { x, y, "text-anchor": anchor }, text);
  const parts = [0, max / 2, max].flatMap((value) => [
    shape("line", { x1: left, x2: right, y1: y(value), y2: y(value) }),
    label(left - 8, y(value) + 4, "end", compact.format(value)),
  ]);
  parts.push(label(left, bottom + 18, "start", clockTime(start)));
  parts.push(label(right, bottom + 18, "end", clockTime(end)));
  for (const { kind, time } of state.events) {
    if (kind !== "election" || time < start || time > end) continue;
    parts.push(shape("line", { class: "election", x1: x(time), x2: x(time), y1: top, y2: bottom }));
  }
  runs.forEach((own, index) => {
    for (const run of own) {
      const d = "M" + run.map(([time, value]) => x(time) + " " + y(value)).join("L") + "h0";
      const area = d + "V" + bottom + "H" + x(run[0][0]);
      parts.push(shape("path", { class: "area", d: area, fill: color(index) }));
      parts.push(shape("path", { class: "series", d, stroke: color(index) }));
    }
  });
  svg.replaceChildren(...parts);
  const text = figure === null ? "–" : compact.format(figure);
  byId(id).querySelector(".figure").replaceChildren(text, element("small", "", note));
}

function renderCharts() {
  const { entriesPerSecond, commitLatencyMs } = state.samples.at(-1);
  const lags = state.members.flatMap(({ lag }) => lag ?? []);
  const maxLag = lags.length === 0 ? null : Math.max(...lags);
  const slowest = maxLag ? "node " + state.members.find(({ lag }) => lag === maxLag).id : "";
  const idle = entriesPerSecond === 0 ? "no writes" : "";
  renderChart("throughput", [(sample) => sample.entriesPerSecond], entriesPerSecond, "");
  renderChart("latency", [(sample) => sample.commitLatencyMs], commitLatencyMs, idle);
  renderChart("lag", state.members.map(({ id }) => (sample) => sample.lag[id]), maxLag, slowest);
}

function render() {
  renderHeader(state);
  fill(byId("alarms"), state.members.flatMap(({ id, problems }) => problems
    .filter(({ reason }) => reason === "alarm")
    .map(({ message }) => element("div", "notice bad", "Node " + id + " · " + message))));
  fill(byId("members"), state.members.map(renderMember));
  const events = state.events.map(renderEvent);
  fill(byId("events"), events.length > 0 ? events : [element("li", "muted", "None yet")]);
  renderCharts();
}

/** Links to this page on the other members' hosts, which usually serve it on the same port. */
function renderLinks() {
  return (state?.members ?? []).flatMap(({ id, address }) => {
    const host = (address ?? "").replace(/:\d+$/, "");
    const url = new URL(location.href);
    url.hostname = host;
    if (url.hostname === location.hostname || /^(127\.|localhost$|\[::1\]$)/.test(host)) return [];
    return Object.assign(element("a", "", "Try node " + id), { href: url.href });
  });
}

function renderOffline(error) {
  const shown = state ? " Showing the state at " + clockTime(state.samples.at(-1).time) + "." : "";
  const text = "Cannot reach " + location.host + " (" + error.message + ")." + shown + " Retrying.";
  setHealth("warn", "Disconnected");
  fill(byId("offline"), [element("span", "", text), ...renderLinks()]);
}

async function poll() {
  const url = location.origin + location.pathname.replace(/\/?$/, "/dashboard.json");
  let isOffline = false;
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(maxGapMs) });
    if (!response.ok) throw new Error("HTTP " + response.status);
    state = await response.json();
  } catch (error) {
    isOffline = true;
    renderOffline(error);
  }
  setTimeout(poll, 1000);
  byId("offline").hidden = !isOffline;
  document.querySelector("main").classList.toggle("stale", isOffline);
  if (!isOffline) render();
}

addEventListener("resize", () => state && renderCharts());
poll();
`;
