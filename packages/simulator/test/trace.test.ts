import { expect, it } from "vitest";
import { type RunRecord, runCluster, simulate } from "../src/index.js";
import { lanesOf } from "../src/viewer/lanes.js";

const calm = { nodes: 3, operations: 20, faults: [], changes: [] };

it("gives another hash when clients are answered otherwise, be it by one byte among many", async () => {
  const hashWith = async (byte: number): Promise<string> => {
    const answer = (): Uint8Array => new Uint8Array(5_000).fill(byte, 2_501, 2_502);
    const { hash } = await simulate({
      ...calm,
      seed: 1,
      stateMachine: () => ({ apply: answer, query: answer }),
      workload: { next: () => 0, call: (cluster) => cluster.propose(new Uint8Array(1)) },
    });
    return hash;
  };
  const hash = await hashWith(1);
  expect(await hashWith(1)).toBe(hash);
  expect(await hashWith(2)).not.toBe(hash);
});

it.each([1, 2, 3])(
  "tells of messages and calls, and who answered, and changes nothing by it: seed %i",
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

it("tells of a node that stops by itself, and why, so that its lane shows it as down", async () => {
  const records: RunRecord[] = [];
  const plan = { ...calm, operations: 60, faults: ["ioError" as const], meanMsBetweenFaults: 20 };
  await runCluster({ seed: 1, plan, onTrace: (record) => records.push(record) });
  const stop = records.find(({ kind }) => kind === "member:stopped");
  expect(stop?.detail).toContain("EIO");
  const { nodes, spans } = lanesOf(records);
  expect(spans.find(([lane, from]) => nodes[lane] === stop?.node && from === stop?.time)?.[3]).toBe(
    "down",
  );
});

it("does not count operations that were left out", async () => {
  let events = 0;
  const plan = { ...calm, keep: { faults: null, changes: null, operations: [3] } };
  const { operations } = await runCluster({
    seed: 1,
    plan,
    onHistory: ({ length }) => (events = length),
  });
  expect(operations).toBe(events / 2);
});
