import { CoreError, type Replicated } from "@octopii/core";
import { createSimulation } from "@octopii/testing";
import { beforeEach, expect, it } from "vitest";
import { createPlan } from "../../../../../tools/sim/run-cluster.ts";
import { type Completion, Operations } from "../../src/cluster/operations.ts";
import type { OracleViolation } from "../../src/oracles/violation.ts";
import { WriteLedger } from "../../src/oracles/write-ledger.ts";

const nothing = new Uint8Array();
const unavailable = new CoreError("OCTOPII_UNAVAILABLE", "No leader.", {
  outcome: "failed",
});

const world = createSimulation({ seed: 1 });
const later = (error: Error | null, delayMs: number): Promise<Uint8Array> =>
  new Promise((resolve, reject) => {
    world.scheduler().setTimer(delayMs, () => (error === null ? resolve(nothing) : reject(error)));
  });
/** A fake cluster with fixed outcomes for writes and reads, each after `delayMs`. */
const cluster = (write: Error | null, read: Error | null, delayMs = 1): Replicated => ({
  propose: () => later(write, delayMs),
  query: () => later(read, delayMs),
});

let violations: string[] = [];
let ledger = new WriteLedger(() => "mark");
beforeEach(() => {
  violations = [];
  ledger = new WriteLedger(() => "mark");
});

/** Runs one operation that writes and then reads. */
async function run(target: Replicated, call?: () => Promise<string>): Promise<Completion> {
  const operations = new Operations({
    world,
    plan: createPlan({ seed: 1 }),
    workload: {
      next: () => "both",
      call: async (calls) => {
        if (call !== undefined) return call();
        await calls.propose(nothing);
        await calls.query(nothing);
        return "done";
      },
      getInputWriteId: () => "mark",
    },
    ledger,
    committedIndex: () => 0,
    violate: (oracle, message) => violations.push(`${oracle}: ${message}`),
    record: ({ oracle }: OracleViolation) => violations.push(oracle),
  });
  let completion: Completion | null = null;
  const random = world.random.fork("operation");
  operations.run(
    operations.recorder.newProcess(),
    "both",
    { cluster: target, member: null, timeoutMs: 100 },
    random,
    (end) => {
      completion = end;
    },
  );
  await world.runUntil(() => completion !== null, { withinMs: 1_000 });
  if (completion === null) throw new Error("the operation did not complete");
  return completion;
}

it("reports a write that was applied despite a definite failure", async () => {
  ledger.applied(1, nothing, 7);
  expect(await run(cluster(unavailable, null))).toMatchObject({ outcome: "failed" });
  expect(violations).toEqual(["failed write"]);
});

it("treats a partly completed operation as unknown, not failed", async () => {
  ledger.applied(1, nothing, 7);
  expect(await run(cluster(null, unavailable))).toMatchObject({ outcome: "unknown" });
  expect(await run(cluster(null, null))).toMatchObject({ outcome: "ok", hasWritten: true });
  expect(violations).toEqual([]);
});

it("reports a missed deadline for a single call, but not for a slow series of calls", async () => {
  expect(await run(cluster(null, null, 70))).toMatchObject({
    outcome: "unknown",
    why: "no response",
  });
  expect(violations).toEqual([]);
  expect(await run(cluster(null, null, 101))).toMatchObject({ outcome: "unknown" });
  expect(violations).toEqual([
    expect.stringMatching(/^deadline: "both" on a remote client missed its deadline/),
  ]);
});
