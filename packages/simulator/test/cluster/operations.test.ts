import { CoreError, type Replicated } from "@octopii/core";
import { createSimulation } from "@octopii/testing";
import { beforeEach, expect, it } from "vitest";
import { type Ending, Operations } from "../../src/cluster/operations.js";
import { planOf } from "../../src/index.js";
import type { OracleViolation } from "../../src/oracles/violation.js";
import { WriteLedger } from "../../src/oracles/write-ledger.js";

const nothing = new Uint8Array();
const refusal = new CoreError("OCTOPII_CORE_UNAVAILABLE", "Nobody is there.", {
  outcome: "failed",
});

/** A cluster with one answer for commands, and another for questions, each after so many milliseconds. */
const world = createSimulation({ seed: 1 });
const later = (answer: Error | null, delayMs: number): Promise<Uint8Array> =>
  new Promise((resolve, reject) => {
    world
      .scheduler()
      .setTimer(delayMs, () => (answer === null ? resolve(nothing) : reject(answer)));
  });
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
async function run(target: Replicated, call?: () => Promise<string>): Promise<Ending> {
  const operations = new Operations<string, string>({
    seed: 1,
    world,
    plan: planOf({ seed: 1 }),
    workload: {
      next: () => "both",
      call: async (asked) => {
        if (call !== undefined) return call();
        await asked.propose(nothing);
        await asked.query(nothing);
        return "done";
      },
      markOfInput: () => "mark",
    },
    ledger,
    committedIndex: () => 0,
    violate: (oracle, message) => violations.push(`${oracle}: ${message}`),
    record: ({ oracle }: OracleViolation) => violations.push(oracle),
  });
  let ending: Ending | null = null;
  const random = world.random.fork("operation");
  operations.run(
    operations.recorder.newProcess(),
    "both",
    { cluster: target, member: null, patienceMs: 100 },
    random,
    (end) => {
      ending = end;
    },
  );
  await world.runUntil(() => ending !== null, { withinMs: 1_000 });
  if (ending === null) throw new Error("no ending");
  return ending;
}

it("takes the cluster at its word: what it says has failed must not be applied", async () => {
  ledger.applied(1, nothing, 7);
  expect(await run(cluster(refusal, null))).toMatchObject({ outcome: "failed" });
  expect(violations).toEqual(["failed write"]);
});

it("does not call an operation failed of which one half was done", async () => {
  ledger.applied(1, nothing, 7);
  expect(await run(cluster(null, refusal))).toMatchObject({ outcome: "unknown" });
  expect(await run(cluster(null, null))).toMatchObject({ outcome: "ok", hasWritten: true });
  expect(violations).toEqual([]);
});

it("blames a call that does not settle, but not an operation of several that takes long", async () => {
  expect(await run(cluster(null, null, 70))).toMatchObject({
    outcome: "unknown",
    why: "no answer",
  });
  expect(violations).toEqual([]);
  expect(await run(cluster(null, null, 101))).toMatchObject({ outcome: "unknown" });
  expect(violations).toEqual([
    expect.stringMatching(/^settle: "both" on a remote client did not settle/),
  ]);
});
