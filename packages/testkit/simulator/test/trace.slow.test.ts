import { expect, it } from "vitest";
import { runCluster } from "../../../../tools/sim/run-cluster.ts";
import { simulate } from "../src/index.ts";
import type { RunRecord } from "../src/run/tracer.ts";
import { buildLanes } from "../src/viewer/lanes.ts";

const calm = { nodes: 3, operations: 20, faults: [], changes: [] };

it("changes the hash when a single byte of a response changes", async () => {
  const hashWith = async (byte: number): Promise<string> => {
    const respond = (): Uint8Array => new Uint8Array(5_000).fill(byte, 2_501, 2_502);
    const { hash } = await simulate({
      ...calm,
      seed: 1,
      stateMachine: () => ({ apply: respond, query: respond }),
      workload: { next: () => 0, call: (cluster) => cluster.propose(new Uint8Array(1)) },
    });
    return hash;
  };
  const hash = await hashWith(1);
  expect(await hashWith(1)).toBe(hash);
  expect(await hashWith(2)).not.toBe(hash);
});

it.each([1, 2, 3])(
  "traces messages, calls and responding nodes without changing the run, seed %i",
  async (seed) => {
    const options = { seed, plan: { nodes: 3, operations: 60, clients: 3, remoteClients: 2 } };
    const records: RunRecord[] = [];
    const result = await runCluster({ ...options, onTrace: (record) => records.push(record) });
    expect(result).toEqual(await runCluster(options));
    const calls = records.filter(({ kind }) => kind.startsWith("call:"));
    expect(calls.map(({ index }) => index)).toEqual(
      Array.from({ length: 2 * result.operations }, (_, index) => index),
    );
    expect(
      calls.filter(({ kind, peer }) => kind === "call:ok" && /^n\d+$/.test(peer ?? "")),
    ).toHaveLength(result.acknowledged);
    expect([...new Set(records.map(({ kind }) => kind))]).toEqual(
      expect.arrayContaining(["sent:AppendEntries", "received:Heartbeat"]),
    );
  },
);

it("traces why a node stopped and shows its lane as down", async () => {
  const records: RunRecord[] = [];
  const plan = { ...calm, operations: 60, faults: ["ioError" as const], meanMsBetweenFaults: 20 };
  await runCluster({ seed: 1, plan, onTrace: (record) => records.push(record) });
  const stop = records.find(({ kind }) => kind === "member:stopped");
  expect(stop?.detail).toContain("EIO");
  const { nodes, spans } = buildLanes(records);
  expect(spans.find(([lane, from]) => nodes[lane] === stop?.node && from === stop?.time)?.[3]).toBe(
    "down",
  );
});

it("does not count omitted operations", async () => {
  let events = 0;
  const plan = { ...calm, keep: { faults: null, changes: null, operations: [3] } };
  const { operations } = await runCluster({
    seed: 1,
    plan,
    onHistory: ({ length }) => (events = length),
  });
  expect(operations).toBe(events / 2);
});
