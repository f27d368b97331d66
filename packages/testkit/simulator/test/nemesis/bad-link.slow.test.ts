import { expect, it } from "vitest";
import { runCluster } from "../../../../../tools/sim/run-cluster.ts";
import type { ClusterPlan } from "../../src/plan/plan.ts";
import type { RunRecord } from "../../src/run/tracer.ts";

const electionTimeoutMs = 1_000;

/** Only the first fault is injected, so exactly one link refuses dials. */
const plan: Partial<ClusterPlan> = {
  nodes: 3,
  spares: 0,
  clients: 2,
  maxBurst: 1,
  operations: 60,
  faults: ["refuseDials"],
  meanMsBetweenFaults: 1_000_000,
  keep: { faults: [1], changes: null, operations: null },
  changes: [],
  meanMsBetweenShipments: 0,
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  maxClockSkew: 0,
  meanDelayMs: 2,
  meanSyncMs: 2,
  electionDelays: [0],
  coreFirst: false,
  tuning: { preVote: true, leaseReads: false, tickMs: 100, electionTicks: 10 },
};

it("keeps a healthy leader although one bad link starts an early pre-vote", async () => {
  let earlyPreVotes = 0;
  for (let seed = 1; seed <= 100 && earlyPreVotes < 3; seed++) {
    const records: RunRecord[] = [];
    const result = await runCluster({ seed, plan, onTrace: (record) => records.push(record) });
    expect(result).toMatchObject({ seed, failure: null });
    const from = records.findIndex(({ kind }) => kind === "inject:refuseDials");
    // Closing the leader at the end of the run transfers leadership.
    const to = records.findLastIndex(({ kind }) => kind === "call:ok");
    const during = records.slice(from, to);
    const injectedAt = during[0]?.time ?? expect.unreachable();
    expect(during.filter(({ kind }) => kind === "sent:RequestVote")).toEqual([]);
    const preVote = during.find(({ kind }) => kind === "sent:PreVote");
    if (preVote !== undefined && preVote.time - injectedAt < electionTimeoutMs / 2) earlyPreVotes++;
  }
  expect(earlyPreVotes).toBe(3);
});
