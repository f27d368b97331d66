import { describe, expect, it } from "vitest";
import { createMemoryLogStorage } from "../../src/conformance/index.ts";
import type { LogWrite } from "../../src/core/index.ts";
import type { Entry, HardState, LogStorage, SnapshotMetadata } from "../../src/index.ts";
import { WriteQueue } from "../../src/node/write-queue.ts";
import { drain, withVoters } from "./group.ts";

const entry = (index: number): Entry => ({
  index,
  term: 1,
  kind: "command",
  data: new Uint8Array(1),
});
const snapshot: SnapshotMetadata = { index: 5, term: 1, configuration: withVoters(1) };

/** Creates a write as the core would. A lazy write carries at most a commit index. */
function write(sequence: number, parts: Partial<LogWrite>): LogWrite {
  const lazy = parts.entries === undefined && parts.snapshot === undefined && parts.lazy !== false;
  return {
    sequence,
    hardState: null,
    snapshot: null,
    entries: [],
    releases: [],
    lazy,
    awaited: false,
    ...parts,
  };
}

const committed = (commitIndex: number): HardState => ({
  currentTerm: 1,
  votedFor: 1,
  commitIndex,
});

interface Held {
  readonly hardState: HardState | null;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Creates a queue over a storage whose calls the test completes in any order. Calls for which
 * `isSynchronous` returns true complete immediately.
 */
function setUp(isSynchronous: (call: number) => boolean = () => false) {
  const held: Held[] = [];
  const reported: (number | string)[] = [];
  let calls = 0;
  const take = (hardState: HardState | null): Promise<void> | undefined =>
    isSynchronous(calls++)
      ? undefined
      : new Promise((resolve, reject) => held.push({ hardState, resolve, reject }));
  const storage: LogStorage = {
    ...createMemoryLogStorage(),
    append: (_group, hardState) => take(hardState),
    install: (_group, hardState) => take(hardState) ?? Promise.resolve(),
  };
  const queue = new WriteQueue(storage, 0, {
    durable: (sequence) => reported.push(sequence),
    installed: ({ index }) => reported.push(`installed ${index}`),
    failed: (error) => reported.push(`failed: ${String(error)}`),
  });
  return { queue, held, reported };
}

describe("WriteQueue", () => {
  it("reports pipelined writes as they become durable", async () => {
    const { queue, held, reported } = setUp();
    for (const sequence of [1, 2, 3]) queue.push(write(sequence, { entries: [entry(sequence)] }));
    expect(held).toHaveLength(3);
    held[0]?.resolve();
    await drain();
    expect(reported).toEqual([1]);
    held[1]?.resolve();
    held[2]?.resolve();
    await drain();
    expect(reported).toEqual([1, 2, 3]);
  });

  it("completes 100,000 writes one by one in linear time", async () => {
    const { queue, held, reported } = setUp();
    const count = 100_000;
    for (let sequence = 1; sequence <= count; sequence++)
      queue.push(write(sequence, { entries: [entry(sequence)] }));
    void queue.sync();
    const before = process.cpuUsage();
    for (const { resolve } of held) resolve();
    await drain();
    // This takes a few dozen milliseconds of CPU time. A quadratic queue would take many seconds.
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(2_000);
    expect(reported).toHaveLength(count);
    expect(reported.at(-1)).toBe(count);
  });

  it("reports no write as durable while an earlier one is in flight", async () => {
    const { queue, held, reported } = setUp();
    for (const sequence of [1, 2, 3]) queue.push(write(sequence, { entries: [entry(sequence)] }));
    held[2]?.resolve();
    held[1]?.resolve();
    await drain();
    expect(reported).toEqual([]);
    held[0]?.resolve();
    await drain();
    expect(reported.at(-1)).toBe(3);
  });

  it("waits for writes in flight even if a later write completes synchronously", async () => {
    const { queue, held, reported } = setUp((call) => call === 1);
    queue.push(write(1, { snapshot }));
    queue.push(write(2, { entries: [entry(6)] }));
    await drain();
    expect(reported).toEqual([]);
    held[0]?.resolve();
    await drain();
    expect(reported).toEqual(["installed 5", 2]);
  });

  it("reports a synchronous write immediately", () => {
    const { queue, reported } = setUp(() => true);
    queue.push(write(1, { entries: [entry(1)] }));
    queue.push(write(2, { entries: [entry(2)] }));
    expect(reported).toEqual([1, 2]);
  });

  it("defers a lazy write until the next write that needs an fsync", async () => {
    const { queue, held, reported } = setUp();
    queue.push(write(1, { hardState: committed(3) }));
    expect(reported).toEqual([1]);
    queue.push(write(2, { entries: [entry(1)] }));
    expect(held.map(({ hardState }) => hardState?.commitIndex)).toEqual([3]);
    queue.push(write(3, { hardState: committed(4) }));
    queue.push(write(4, {}));
    await drain();
    expect(reported).toEqual([1]);
    held[0]?.resolve();
    await drain();
    expect(reported).toEqual([1, 4]);
    const drained = queue.sync();
    expect(held[1]?.hardState?.commitIndex).toBe(4);
    held[1]?.resolve();
    await drained;
    await queue.sync();
    expect(held).toHaveLength(2);
  });

  it("reports an install and the entries of the same write together", async () => {
    const { queue, held, reported } = setUp();
    queue.push(write(1, { snapshot, entries: [entry(6)], hardState: committed(6) }));
    // After a crash between the two, the log ends at the snapshot, so the commit index must not
    // exceed it.
    expect(held.map(({ hardState }) => hardState?.commitIndex)).toEqual([5, 6]);
    held[0]?.resolve();
    await drain();
    expect(reported).toEqual([]);
    held[1]?.resolve();
    await drain();
    expect(reported).toEqual(["installed 5", 1]);
  });

  it("writes the deferred commit index on sync() and waits for earlier writes", async () => {
    const { queue, held } = setUp();
    queue.push(write(1, { entries: [entry(1)] }));
    queue.push(write(2, { hardState: committed(1) }));
    let isSynced = false;
    void queue.sync()?.then(() => {
      isSynced = true;
    });
    expect(held.map(({ hardState }) => hardState?.commitIndex)).toEqual([undefined, 1]);
    held[1]?.resolve();
    await drain();
    expect(isSynced).toBe(false);
    held[0]?.resolve();
    await drain();
    expect(isSynced).toBe(true);
  });

  it("resolves sync() only when the deferred commit index is durable too", async () => {
    const { queue, held } = setUp();
    queue.push(write(1, { entries: [entry(1)] }));
    queue.push(write(2, { hardState: committed(1) }));
    let isSynced = false;
    void queue.sync()?.then(() => {
      isSynced = true;
    });
    held[0]?.resolve();
    await drain();
    expect(isSynced).toBe(false);
    held[1]?.resolve();
    await drain();
    expect(isSynced).toBe(true);
  });

  it("reports a failure and no later writes", async () => {
    const { queue, held, reported } = setUp();
    for (const sequence of [1, 2]) queue.push(write(sequence, { entries: [entry(sequence)] }));
    held[0]?.reject("EIO");
    held[1]?.resolve();
    await drain();
    expect(reported).toEqual(["failed: EIO"]);
  });
});
