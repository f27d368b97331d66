import { describe, expect, it } from "vitest";
import { runCluster } from "../run-cluster.ts";

const plan = { operations: 60 };

describe("runCluster", () => {
  it("gives the same run for the same seed and a different one for another", async () => {
    const first = await runCluster({ seed: 7, plan });
    expect(first.failure).toBeNull();
    expect(first.acknowledged).toBeGreaterThan(0);
    expect(await runCluster({ seed: 7, plan })).toEqual(first);
    expect((await runCluster({ seed: 8, plan })).hash).not.toBe(first.hash);
  });

  it("injects a fault even in a very short workload", async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const { faults, failure } = await runCluster({
        seed,
        plan: { nodes: 3, operations: 10, meanMsBetweenFaults: 100_000 },
      });
      expect(failure).toBeNull();
      expect(faults).not.toEqual({});
    }
  });

  it("starts no operation before a node is up", async () => {
    const calm = {
      nodes: 1,
      learners: 0,
      remoteClients: 0,
      operations: 20,
      meanSyncMs: 10,
      faults: [],
      changes: [],
    };
    const { operations, acknowledged } = await runCluster({ seed: 1, plan: calm });
    expect(acknowledged).toBe(operations);
  });

  it("finishes the backup of a large store whose seed draws slow snapshots", async () => {
    const calm = { nodes: 1, valueBytes: 4_000, faults: [] };
    const result = await runCluster({ seed: 2_953_680_305, profile: "store", plan: calm });
    expect(result.failure).toBeNull();
    expect(result.reached).toHaveProperty(["backup restored"]);
  });

  it("finishes the remaining operations after the fault phase", async () => {
    const harsh = {
      nodes: 3,
      clients: 1,
      operations: 50,
      faults: ["isolate" as const],
      meanMsBetweenFaults: 30,
    };
    expect(await runCluster({ seed: 1, plan: harsh })).toMatchObject({
      last: { operations: 50 },
      failure: null,
    });
  });

  it("tests a core after membership changes and marks only minimal cores as minimal", {
    timeout: 120_000,
  }, async () => {
    const changing = {
      nodes: 5,
      spares: 2,
      operations: 20,
      valueBytes: 0,
      meanMsBetweenChanges: 100,
    };
    const minimal = new Set<number>();
    let changes = 0;
    for (let seed = 1; seed <= 12 && (minimal.size < 2 || changes === 0); seed++) {
      const { reached, failure } = await runCluster({
        seed,
        plan: { ...changing, faults: ["kill"], changes: ["replace"] },
      });
      expect([failure, reached["core converged"]]).toEqual([null, 1]);
      minimal.add(reached["minimal core converged"] ?? 0);
      changes += reached["joint configurations left"] ?? 0;
    }
    expect([minimal.size, changes > 0]).toEqual([2, true]);
  });

  it("passes all checks with three nodes under random faults", async () => {
    for (let seed = 100; seed < 110; seed++)
      expect(await runCluster({ seed, plan: { nodes: 3, operations: 80 } })).toMatchObject({
        seed,
        failure: null,
      });
  });
});

it("accepts a transfer to the current leader", async () => {
  // Any change to the protocol changes what a given seed reaches.
  let transfers = 0;
  for (let seed = 1; seed <= 10 && transfers === 0; seed++) {
    const { failure, changes } = await runCluster({ seed, profile: "leader-transfer" });
    expect(failure).toBeNull();
    transfers = changes["transfer done"] ?? 0;
  }
  expect(transfers).toBeGreaterThan(0);
});

it("does not report pending retransmissions as a leak (nightly, seed 98750)", async () => {
  expect((await runCluster({ seed: 98_750, profile: "nightly" })).failure).toBeNull();
});

it("finishes the workload despite constant leader changes (swarm, seed 50983)", async () => {
  expect((await runCluster({ seed: 50_983 })).failure).toBeNull();
});
