import { isRejection } from "@octopii/core";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { decodeEntry } from "../src/data/machine/entry.ts";
import { Overlay } from "../src/execution/executor/overlay.ts";
import type { Transaction } from "../src/execution/executor/transaction.ts";
import { createManualLog } from "./support/manual-log.ts";

function increment(tx: Transaction): number {
  const table = tx.table<number>("t");
  const next = (table.get("n") ?? 0) + 1;
  table.set("n", next);
  return next;
}

const readCount = ({ reads }: ReturnType<typeof createManualLog>) =>
  reads.read((tx) => tx.table<number>("t").get("n"));

describe("Executor", () => {
  it("pipelines one entry per turn, and hides writes and results until they are applied", async () => {
    const log = createManualLog();
    const results: unknown[] = [];
    const record = (result: unknown): void => void results.push(result);
    for (const count of [2, 1]) {
      for (let i = 0; i < count; i++) log.executor.enqueue(increment, record, record);
      log.turn();
    }
    expect([log.proposals.length, results, readCount(log)]).toEqual([2, [], undefined]);
    log.apply();
    expect([results, readCount(log)]).toEqual([[1, 2], 2]);
    log.executor.enqueue(increment, record, record);
    await log.drain();
    expect(results).toEqual([1, 2, 3, 4]);
  });

  it("runs work again if another leader's entry came first, even work that only read", async () => {
    const log = createManualLog();
    const read = log.executor.submit((tx) => tx.table("t").get("n"));
    const written = log.executor.submit(increment);
    const other = log.createExecutor().submit(increment);
    log.turn();
    log.apply(1);
    await log.drain();
    expect(await Promise.all([other, read, written])).toEqual([1, 1, 2]);
    expect(readCount(log)).toBe(2);
  });

  it("proposes an entry for a turn that wrote nothing, and holds back a throw", () => {
    const log = createManualLog();
    const reject = vi.fn();
    const fail = (tx: Transaction): never => {
      throw increment(tx);
    };
    log.executor.enqueue(fail, reject, reject);
    log.turn();
    expect(reject).not.toHaveBeenCalled();
    log.apply();
    expect([reject.mock.calls, readCount(log)]).toEqual([[[1]], undefined]);
  });

  it("keeps earlier writes in the overlay when a write is terminated halfway", async () => {
    const log = createManualLog();
    const { add } = Overlay.prototype;
    const tear = (tx: Transaction): void => {
      const spy = vi.spyOn(Overlay.prototype, "add");
      spy.mockImplementationOnce(function (this: Overlay, write) {
        add.call(this, write);
        throw new Error("terminated");
      });
      expect(() => tx.attempt(() => increment(tx))).toThrow("terminated");
      spy.mockRestore();
    };
    const results = Promise.allSettled(
      [increment, tear, increment].map((work) => log.executor.submit<unknown>(work)),
    );
    await log.drain();
    expect(await results).toMatchObject([
      { value: 1 },
      { reason: { code: "OCTOPII_UNAVAILABLE", outcome: "failed" } },
      { value: 2 },
    ]);
  });

  it("applies each command once, however two leaders' entries are ordered", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(6), { minLength: 20, maxLength: 60 }), async (steps) => {
        const log = createManualLog();
        const executors = [log.executor, log.createExecutor()];
        const results: Promise<number>[] = [];
        for (const step of steps) {
          const executor = executors[step];
          if (executor !== undefined) results.push(executor.submit(increment));
          else log.apply(step - 2);
          await Promise.resolve();
          log.turn();
        }
        await log.drain();
        const sorted = (await Promise.all(results)).sort((a, b) => a - b);
        expect(sorted).toEqual(results.map((_, i) => i + 1));
        expect(readCount(log) ?? 0).toBe(results.length);
      }),
    );
  });

  it.each(["unknown", "failed"])(
    "reports a proposal's outcome %s and does not run it again",
    async (outcome) => {
      const log = createManualLog();
      const work = vi.fn(increment);
      const result = log.executor.submit(work);
      log.turn();
      log.proposals.shift()?.reject(Object.assign(new Error("lost"), { outcome }));
      await expect(result).rejects.toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome });
      const next = log.executor.submit(increment);
      await log.drain();
      expect([await next, work.mock.calls.length]).toEqual([1, 1]);
    },
  );

  it("reports an unknown outcome when a snapshot may contain the entry", async () => {
    const log = createManualLog();
    const result = log.executor.submit(increment).catch((error: unknown) => error);
    log.turn();
    await log.machine.reset();
    expect(await result).toMatchObject({ outcome: "unknown" });
  });

  it("fails queued work when it stops, and still releases an entry in flight", async () => {
    const log = createManualLog();
    const inFlight = log.executor.submit(increment);
    log.turn();
    const queued = log.executor.submit(increment);
    log.executor.stop();
    await expect(queued).rejects.toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
    });
    await log.drain();
    expect(await inFlight).toBe(1);
  });

  it("splits a turn at maxEntryBytes", async () => {
    const log = createManualLog(400);
    const results = Promise.all(Array.from({ length: 40 }, () => log.executor.submit(increment)));
    for (let i = 0; i < 8; i++) log.turn();
    expect(log.proposals.length).toBeGreaterThan(2);
    expect(log.proposals.filter(({ entry }) => entry.length > 400)).toEqual([]);
    await log.drain();
    expect((await results).at(-1)).toBe(40);
  });

  it("bounds the time of a turn, the entries in flight and the queue", () => {
    const log = createManualLog();
    const work = vi.fn(() => (log.time.now += 5));
    const reject = vi.fn();
    for (let i = 0; i <= 65_536; i++) log.executor.enqueue(work, reject, reject);
    expect(reject.mock.calls).toMatchObject([[{ code: "OCTOPII_BUSY" }]]);
    log.turn();
    expect(work).toHaveBeenCalledTimes(2);
    for (let i = 0; i < 30; i++) log.turn();
    expect(log.proposals).toHaveLength(16);
  });

  it("runs another flow's work ahead of a full flow, and starves neither", async () => {
    const log = createManualLog();
    const order: string[] = [];
    const reject = vi.fn();
    const add = (flow: string, costMs: number, count: number): void => {
      const work = (): void => {
        order.push(flow);
        log.time.now += costMs;
      };
      for (let i = 0; i < count; i++) log.executor.enqueue(work, () => undefined, reject, flow);
    };
    const count = (flow: string) => order.filter((one) => one === flow).length;
    add("bulk", 20, 65_536);
    log.turn();
    add("expiry", 0.01, 500);
    // With a backlog, these 5 ms take two turns.
    log.turn();
    log.turn();
    expect([count("bulk"), count("expiry")]).toEqual([2, 500]);
    // A flow that is empty after each of its slow jobs gets no more than its share either.
    for (let turn = 0; turn < 100; turn++) {
      add("reserved", 20, 1);
      log.turn();
      log.apply();
    }
    expect(count("bulk")).toBeGreaterThanOrEqual(50);
    expect(count("reserved")).toBeGreaterThanOrEqual(49);
    expect(reject).not.toHaveBeenCalled();
  });

  it("never repeats an id, even in the same term after a restart", () => {
    const log = createManualLog();
    for (const executor of [log.executor, log.createExecutor(), log.executor]) {
      void executor.submit(increment);
      log.turn();
    }
    expect(new Set(log.proposals.map(({ entry }) => decodeEntry(entry).id)).size).toBe(3);
  });

  it("advances the revision only for application writes, and never moves time back", async () => {
    const log = createManualLog();
    void log.executor.submit(increment);
    void log.executor.submit((tx) => tx.table("$system").set("a", 1));
    await log.drain();
    log.time.wall = 5;
    const seen = log.executor.submit(({ now, revision }) => ({ now, revision }));
    await log.drain();
    expect(await seen).toEqual({ now: 1_000, revision: 2 });
  });

  it("rolls back only to the savepoint", async () => {
    const log = createManualLog();
    void log.executor.submit((tx) => {
      increment(tx);
      const fail = (): never => {
        throw new Error(String(increment(tx)));
      };
      expect(() => tx.attempt(fail)).toThrow("2");
      increment(tx);
    });
    await log.drain();
    expect(readCount(log)).toBe(2);
  });
});

describe("StoreMachine", () => {
  it("rejects a malformed entry without changing anything, and throws nothing else", async () => {
    const source = createManualLog();
    void source.executor.submit(increment);
    source.turn();
    const valid = source.proposals[0]?.entry as Uint8Array;
    const damage = fc.tuple(fc.nat(valid.length), fc.nat(valid.length - 1), fc.nat(255));
    let rejections = 0;
    await fc.assert(
      fc.property(damage, fc.boolean(), ([length, at, byte], isTruncated) => {
        const { machine } = createManualLog();
        try {
          machine.apply(isTruncated ? valid.slice(0, length) : valid.with(at, byte));
        } catch (error) {
          rejections++;
          expect(isRejection(error)).toBe(true);
          expect([...machine.rows.range("", "\xff", false)]).toEqual([]);
        }
      }),
      { numRuns: 500 },
    );
    expect(rejections).toBeGreaterThan(0);
  });
});

it("works off a backlog in a busy process after a transaction has queued another", async () => {
  const { executor, time, turn } = createManualLog();
  const work = (): void => {
    time.now += 4;
  };
  void executor.submit(() => void executor.submit(work));
  for (let i = 0; i < 100; i++) void executor.submit(work);
  for (let i = 0; i < 6; i++) {
    turn();
    await Promise.resolve();
    time.now += 500;
  }
  expect(executor.queueLength).toBe(0);
});
