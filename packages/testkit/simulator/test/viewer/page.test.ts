import type { TraceRecord } from "@octopii/testing";
import { expect, it } from "vitest";
import { runCluster } from "../../../../../tools/sim/run-cluster.ts";
import type { RunRecord } from "../../src/run/tracer.ts";
import { buildLanes } from "../../src/viewer/lanes.ts";
import { renderPage } from "../../src/viewer/page.ts";

it("shows each node's roles from start to crash", () => {
  const records: RunRecord[] = [
    { time: 0, node: "n2", kind: "process:start", detail: 1 },
    { time: 0, node: "n10", kind: "process:start", detail: 1 },
    { time: 5, node: "n2", kind: "raft:candidate", detail: 1 },
    { time: 5, node: "n2", kind: "sent:RequestVote", detail: "vote?, term 1", peer: "n10" },
    { time: 6, node: "n10", kind: "received:RequestVote", detail: "vote?, term 1", peer: "n2" },
    { time: 7, node: "n2", kind: "raft:leader", detail: 1 },
    { time: 9, node: "n2", kind: "process:crash", detail: 1 },
    { time: 10, node: "world", kind: "violation", detail: "commit: lost" },
  ];
  const { nodes, spans, messages, events, end } = buildLanes(records);
  expect(nodes).toEqual(["n2", "n10"]);
  expect(spans.filter(([lane]) => lane === 0)).toEqual([
    [0, 0, 5, "follower", 0],
    [0, 5, 7, "candidate", 1],
    [0, 7, 9, "leader", 1],
    [0, 9, 10, "down", 1],
  ]);
  expect(messages).toEqual([[3, "n10", 6, "vote?"]]);
  expect(events[events.length - 1]).toEqual([
    10,
    "world",
    "violation",
    "commit: lost",
    "violation",
  ]);
  expect(end).toBe(10);
});

it("shows a resumed leader as leader again", () => {
  const at = (time: number, kind: string): TraceRecord => ({ time, node: "n1", kind, detail: 1 });
  const kinds = [
    "process:start",
    "raft:leader",
    "process:pause",
    "process:resume",
    "process:pause",
    "process:kill",
    "process:start",
    "raft:candidate",
  ];
  const { spans } = buildLanes(kinds.map((kind, time) => at(time, kind)));
  expect(spans.map(([, , , role]) => role)).toEqual([
    "follower",
    "leader",
    "paused",
    "leader",
    "paused",
    "down",
    "follower",
  ]);
});

it("determines which of several identical messages were lost", () => {
  const sent = (time: number): RunRecord => ({
    time,
    node: "n1",
    kind: "sent:Heartbeat",
    detail: "heartbeat",
    peer: "n2",
  });
  const received = (time: number): RunRecord => ({
    time,
    node: "n2",
    kind: "received:Heartbeat",
    detail: "heartbeat",
    peer: "n1",
  });
  const { messages } = buildLanes([sent(1), sent(2), sent(3), received(4), received(5), sent(6)]);
  expect(messages.map(([, , arrival]) => arrival)).toEqual([null, 4, 5, null]);
});

it("shows fault durations and lost packets", () => {
  const story: [string, string | number][] = [
    ["net:fault", "clog n1>n2"],
    ["net:fault", "clog n1>n2"],
    ["net:heal", "clog n1>n2"],
    ["inject:loss", 50],
    ["inject:diskFull", 50],
    ["inject:loss", 0],
    ["recovery", ""],
    ["net:lost", "n2"],
  ];
  const { periods, events } = buildLanes(
    story.map(([kind, detail], time) => ({ time, node: "n1", kind, detail })),
  );
  expect(periods).toEqual([
    [0, 2, "clog n1>n2"],
    [1, 7, "clog n1>n2"],
    [3, 5, "loss"],
    [4, 6, "diskFull n1"],
  ]);
  expect(events.at(-1)).toEqual([7, "n1", "net:lost", "a packet from n2", "loss"]);
});

it("renders a self-contained page and escapes its content", async () => {
  const records: TraceRecord[] = [];
  const options = {
    seed: 3,
    plan: { operations: 20, faults: [], changes: [] },
    onTrace: (record: TraceRecord) => records.push(record),
  };
  const result = await runCluster(options);
  records.push({ time: 1, node: "n1", kind: "client:fail", detail: "</script><b>" });
  const failure = { oracle: "x", message: "<b>bold</b>" };
  const page = renderPage({ ...result, failure }, records);
  expect(page).toContain("&lt;b&gt;bold&lt;/b&gt;");
  expect(page.match(/<\/script>/g)).toHaveLength(2);
  expect(page).not.toMatch(/(src|href)=/);
  const data = /id="data">(.*?)<\/script>/s.exec(page)?.[1] ?? "";
  expect(JSON.parse(data).lanes.nodes.length).toBe(result.nodes);
});
