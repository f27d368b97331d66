import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import { beforeAll, expect, test } from "vitest";
import { isWalrusError, openWalrus, prepareWalrus, type Walrus } from "../src/index.ts";
import { type Call, describeLog, execute, Model, payload } from "./support/model.ts";

beforeAll(prepareWalrus);

const options = {
  directory: "data/log",
  segmentBytes: 4096,
  maxRecordBytes: 8192,
  maxQueuedBytes: 65536,
};

/** All calls made on one disk, in order, and how many were acknowledged. */
class History {
  calls: Call[] = [];
  acknowledged = 0;

  describeAfter(count: number): string {
    const model = new Model();
    for (const operations of this.calls.slice(0, count)) model.apply(operations);
    return model.describe();
  }

  /**
   * Checks that a crash left the acknowledged calls and a prefix of the others. Forgets the lost
   * ones.
   */
  settle(found: string): void {
    for (let count = this.acknowledged; count <= this.calls.length; count++) {
      if (this.describeAfter(count) !== found) continue;
      this.calls = this.calls.slice(0, count);
      this.acknowledged = count;
      return;
    }
    expect.fail(
      `after ${this.acknowledged} acknowledged of ${this.calls.length} calls:\n${found}\n${this.describeAfter(this.acknowledged)}`,
    );
  }
}

/** Runs a writer until its process is stopped. */
async function live(process: SimulatedProcess, history: History, counts: Counts): Promise<void> {
  const { fileSystem, scheduler, random } = process;
  const log = await openWalrus(options, { fileSystem, scheduler, random });
  history.settle(await describeLog(log));
  if (log.status().recovery.tornBytes > 0) counts.torn++;
  for (;;) {
    const burst = Array.from({ length: 1 + (random.uint32() % 4) }, () =>
      call(log, random.uint32()),
    );
    const base = history.calls.length;
    history.calls.push(...burst);
    const results = await Promise.allSettled(
      burst.map(async (operations, at) => {
        await execute(log, operations);
        history.acknowledged = base + at + 1;
      }),
    );
    for (const result of results)
      if (result.status === "rejected" && !isWalrusError(result.reason)) throw result.reason;
    if (log.status().state === "poisoned") {
      counts.poisoned++;
      await log.close();
      return live(process, history, counts);
    }
    if (random.uint32() % 12 === 0) {
      await log.close();
      counts.closed++;
      return live(process, history, counts);
    }
  }
}

function call(log: Walrus, dice: number): Call {
  const topic = `topic ${dice % 3}`;
  const { next } = log.bounds(topic);
  const size = (dice >>> 8) % 900;
  const append = Array.from({ length: 1 + ((dice >>> 4) % 3) }, (_, at) =>
    payload(`${dice}.${at}`, size),
  );
  // No call of the burst is admitted yet, so use only operations that are valid in any order.
  if (dice % 17 === 0) return { deleteTopic: topic };
  if (dice % 11 === 0) return [{ topic, truncateFront: Math.max(1, next - 2) }];
  if (dice % 13 === 0)
    return [
      { topic, append },
      { topic, truncateBack: next },
      { topic: "other", append: [payload(`${dice}`)] },
    ];
  return [{ topic, append }];
}

interface Counts {
  powerLosses: number;
  kills: number;
  poisoned: number;
  closed: number;
  torn: number;
}

async function runWorld(world: World, counts: Counts): Promise<void> {
  const history = new History();
  let process = world.process("node");
  const random = world.random.fork("test");
  for (let life = 0; life < 8; life++) {
    let failure: unknown = null;
    live(process, history, counts).catch((error: unknown) => {
      failure = error;
    });
    if (random.uint32() % 3 === 0)
      process.disk.failNext(random.uint32() % 2 === 0 ? "write" : "sync", {
        code: "EIO",
        skip: random.uint32() % 30,
      });
    await world.runFor(1 + (random.uint32() % 60)).catch((error: unknown) => {
      failure ??= error;
    });
    // The disk may fail during open, or during a reclaim that runs beside the reads.
    const isExpected =
      isWalrusError(failure, "OCTOPII_WALRUS_IO_FAILED") ||
      isWalrusError(failure, "OCTOPII_WALRUS_POISONED");
    if (failure !== null && !isExpected) throw failure;
    if (random.uint32() % 4 === 0) {
      process.kill();
      counts.kills++;
    } else {
      process.crash();
      counts.powerLosses++;
    }
    process = process.restart();
  }
}

test("keeps acknowledged calls whole through power failures, kills and write errors", async () => {
  const counts: Counts = { powerLosses: 0, kills: 0, poisoned: 0, closed: 0, torn: 0 };
  for (let seed = 1; seed <= 60; seed++) {
    await runWorld(createSimulation({ seed }), counts).catch((error: unknown) => {
      throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, {
        cause: error,
      });
    });
  }
  expect(counts.powerLosses).toBeGreaterThan(150);
  expect(counts.kills).toBeGreaterThan(40);
  expect(counts.poisoned).toBeGreaterThan(10);
  expect(counts.closed).toBeGreaterThan(50);
  expect(counts.torn).toBeGreaterThan(5);
});
