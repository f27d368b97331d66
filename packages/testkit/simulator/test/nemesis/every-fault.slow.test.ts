import { describe, expect, it } from "vitest";
import { createPlan, runCluster } from "../../../../../tools/sim/run-cluster.ts";
import type { FaultKind } from "../../src/plan/kinds.ts";
import { faultKinds, repairableFaults } from "../../src/plan/kinds.ts";
import type { ClusterPlan } from "../../src/plan/plan.ts";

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
const { tuning } = createPlan({ seed: 1 });

/** Extra conditions that some faults need in order to take effect. */
const conditions: Partial<Record<FaultKind, Partial<ClusterPlan>>> = {
  suspend: { tuning: {} },
  wrongClock: { repairs: false },
  majorityRing: { nodes: 5 },
  splitAtJoint: { changes: ["replace"], spares: 3, learners: 0, meanMsBetweenChanges: 100 },
  // An isolated node falls behind the compacted log and receives a snapshot.
  powerAtRestore: {
    faults: ["powerAtRestore", "isolate"],
    // Isolation also delays the first election, which needs every node.
    operations: 90,
    tuning: { ...tuning, snapshotThreshold: 3, trailingEntries: 0, snapshotBytesPerSecond: 0 },
  },
};

/** Enough for each fault to take effect. Long runs repeat it many times. */
const operations = process.env.OCTOPII_TEST_LONG === undefined ? 35 : 90;

/** Tries seeds until the fault takes effect. */
async function runUntilHit(
  kind: FaultKind,
): Promise<{ injections: number; failure: string | null }> {
  const limits = { ...tuning, logSegmentBytes: 4_096, snapshotThreshold: 0, maxCacheBytes: 1 };
  const plan = { ...quiet, operations, faults: [kind], tuning: limits, ...conditions[kind] };
  for (let seed = 1; seed <= 6; seed++) {
    const { faults, failure } = await runCluster({ seed, plan });
    if (failure !== null) return { injections: 0, failure: `seed ${seed}: ${failure.message}` };
    if (faults[kind] !== undefined) return { injections: faults[kind], failure: null };
  }
  return { injections: 0, failure: null };
}

describe("passes all checks under fault", () => {
  it.each(faultKinds)("%s", { timeout: 120_000 }, async (kind) => {
    const { injections, failure } = await runUntilHit(kind);
    expect(failure).toBeNull();
    expect(injections).toBeGreaterThan(0);
  });
});

it("does not count a fault whose trigger never fired", async () => {
  const plan = {
    ...quiet,
    faults: ["powerAtRestore" as const],
    tuning: { ...tuning, snapshotThreshold: 0 },
  };
  expect(await runCluster({ seed: 1, plan })).toMatchObject({
    faults: {},
    armed: { powerAtRestore: 2 },
    failure: null,
  });
});

it("does not count a majority ring that cuts no link", async () => {
  const { faults } = await runCluster({
    seed: 1,
    plan: { ...quiet, operations, learners: 0, faults: ["majorityRing"] },
  });
  expect(faults).toEqual({});
});

it("limits data loss to a minority of the initial members", async () => {
  const faults: FaultKind[] = ["rotAtRest", "misdirectedWrite"];
  const { faults: counts, failure } = await runCluster({
    seed: 5,
    plan: { ...quiet, nodes: 5, faults, repairs: false },
  });
  expect(failure).toBeNull();
  expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBe(2);
  const alone = await runCluster({ seed: 5, plan: { ...quiet, nodes: 1, faults, operations: 20 } });
  expect(alone).toMatchObject({ faults: {}, failure: null });
});

it("tolerates a snapshot corrupted by a misdirected write", async () => {
  const often = {
    operations: 30,
    valueBytes: 10,
    meanMsBetweenFaults: 30,
    tuning: { ...tuning, snapshotThreshold: 2 },
  };
  // When this test was written, several of these seeds hit the end of a snapshot.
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
  ["rotAtRest", "node rejected corrupt disk"],
  ["misdirectedWrite", "node rejected corrupt disk"],
  ["staleBackup", "node ran on stale backup"],
] as const)(
  "restarts a node after %s and reaches: %s",
  { timeout: 120_000 },
  async (kind, mark) => {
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
  },
);

it.each(repairableFaults)("repairs a member after %s", { timeout: 120_000 }, async (kind) => {
  let count = 0;
  for (let seed = 1; seed <= 10 && count === 0; seed++) {
    const { reached, faults, failure } = await runCluster({
      seed,
      plan: { ...quiet, operations: 90, faults: [kind], meanMsBetweenFaults: 50, repairs: false },
    });
    expect(failure).toBeNull();
    count = faults[kind] === undefined ? 0 : (reached["recovered from data loss"] ?? 0);
  }
  expect(count).toBeGreaterThan(0);
});
