import { describe, expect, it } from "vitest";
import {
  type ClusterPlan,
  type FaultKind,
  faultKinds,
  planOf,
  runCluster,
} from "../../src/index.js";

/** A quiet cluster of three, with small segments and values that fill them. */
const quiet: Partial<ClusterPlan> = {
  nodes: 3,
  clients: 3,
  remoteClients: 1,
  operations: 90,
  valueBytes: 1_000,
  changes: [],
  meanMsBetweenFaults: 150,
  maxClockSkew: 1_000,
  lossPerMillion: 0,
  repairs: true,
  coreFirst: true,
};
const { tuning } = planOf({ seed: 1 });

/** What a kind needs besides, to have anything to strike. */
const conditions: Partial<Record<FaultKind, Partial<ClusterPlan>>> = {
  suspend: { tuning: {} },
  majorityRing: { nodes: 5 },
  splitAtJoint: { changes: ["replace"], spares: 3, learners: 0, meanMsBetweenChanges: 100 },
  // Whoever was cut off for a while finds the log gone that it lacks, and gets a snapshot.
  powerAtRestore: {
    faults: ["powerAtRestore", "isolate"],
    tuning: { ...tuning, snapshotEntries: 3, tailEntries: 0, snapshotBytesPerSecond: 0 },
  },
};

/** Enough for each kind to strike; a long run gives it time to strike again and again. */
const operations = process.env.OCTOPII_TEST_LONG === undefined ? 35 : 90;

/** Seeds until one has struck. */
async function strike(kind: FaultKind): Promise<{ strokes: number; failure: string | null }> {
  const limits = { ...tuning, logSegmentBytes: 4_096, snapshotEntries: 0, maxCacheBytes: 1 };
  const plan = { ...quiet, operations, faults: [kind], tuning: limits, ...conditions[kind] };
  for (let seed = 1; seed <= 6; seed++) {
    const { faults, failure } = await runCluster({ seed, plan });
    if (failure !== null) return { strokes: 0, failure: `seed ${seed}: ${failure.message}` };
    if (faults[kind] !== undefined) return { strokes: faults[kind], failure: null };
  }
  return { strokes: 0, failure: null };
}

describe("a cluster keeps its promises under", () => {
  it.each(faultKinds)("%s", { timeout: 120_000 }, async (kind) => {
    const { strokes, failure } = await strike(kind);
    expect(failure).toBeNull();
    expect(strokes).toBeGreaterThan(0);
  });
});

it("counts no fault whose moment never came", { timeout: 60_000 }, async () => {
  const plan = {
    ...quiet,
    faults: ["powerAtRestore" as const],
    tuning: { ...tuning, snapshotEntries: 0 },
  };
  expect(await runCluster({ seed: 1, plan })).toMatchObject({
    faults: {},
    armed: { powerAtRestore: 2 },
    failure: null,
  });
});

it("counts no ring in which everybody is everybody's neighbour", { timeout: 60_000 }, async () => {
  const { faults } = await runCluster({
    seed: 1,
    plan: { ...quiet, operations, learners: 0, faults: ["majorityRing"] },
  });
  expect(faults).toEqual({});
});

it("loses no more disks for good than a minority of the founders can", {
  timeout: 60_000,
}, async () => {
  const faults: FaultKind[] = ["wipedDisk", "rotAtRest", "misdirectedWrite"];
  const { faults: counts, failure } = await runCluster({
    seed: 5,
    plan: { ...quiet, nodes: 5, faults, repairs: false },
  });
  expect(failure).toBeNull();
  expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBe(2);
  const alone = await runCluster({ seed: 5, plan: { ...quiet, nodes: 1, faults, operations: 20 } });
  expect(alone).toMatchObject({ faults: {}, failure: null });
});

it("does not blame a node for a snapshot that its disk has put elsewhere", {
  timeout: 60_000,
}, async () => {
  const often = {
    operations: 30,
    valueBytes: 10,
    meanMsBetweenFaults: 30,
    tuning: { ...tuning, snapshotEntries: 2 },
  };
  // Several of these struck a snapshot's end, when this was written.
  for (let seed = 223; seed <= 240; seed++) {
    const plan = {
      ...quiet,
      ...often,
      clients: 2,
      remoteClients: 0,
      maxClockSkew: 0,
      repairs: false,
    };
    const { failure } = await runCluster({ seed, plan: { ...plan, faults: ["misdirectedWrite"] } });
    expect(failure).toBeNull();
  }
});

it.each([
  ["wipedDisk", "a wiped node was disowned"],
  ["duplicateNode", "a double was disowned"],
  ["rotAtRest", "a node refused a damaged disk"],
  ["misdirectedWrite", "a node refused a damaged disk"],
  ["staleBackup", "a node ran on a stale backup"],
] as const)("starts a node after %s, and %s", { timeout: 120_000 }, async (kind, mark) => {
  let count = 0;
  for (let seed = 1; seed <= 10 && count === 0; seed++) {
    const { reached, failure } = await runCluster({
      seed,
      plan: { ...quiet, operations, faults: [kind], repairs: false },
    });
    expect(failure).toBeNull();
    count = reached[mark] ?? 0;
  }
  expect(count).toBeGreaterThan(0);
});
