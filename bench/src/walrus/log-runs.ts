import { rmSync } from "node:fs";
import { openWalrus, type Walrus, type WalrusOptions } from "@octopii/walrus";
import { median } from "../row.js";

/** Calls `use` with a new log, and removes the log afterwards. */
async function withLog<T>(
  directory: string,
  options: Partial<WalrusOptions>,
  use: (log: Walrus) => Promise<T>,
): Promise<T> {
  const path = `${directory}/log`;
  rmSync(path, { recursive: true, force: true });
  const log = await openWalrus({ directory: path, ...options });
  try {
    return await use(log);
  } finally {
    await log.close();
    rmSync(path, { recursive: true, force: true });
  }
}

/**
 * Measures appends per second of `writers` concurrent writers, each of which awaits its append
 * before the next.
 */
export function appendsPerSecond(
  directory: string,
  writers: number,
  bytes: number,
  milliseconds: number,
  options: Partial<WalrusOptions> = {},
): Promise<number> {
  return withLog(directory, options, async (log) => {
    const payload = new Uint8Array(bytes).fill(1);
    await log.append("a", payload);
    let count = 0;
    const start = performance.now();
    // A timer avoids reading the clock for every entry, which would distort the result.
    let isOver = false;
    setTimeout(() => {
      isOver = true;
    }, milliseconds);
    const writer = async (): Promise<void> => {
      while (!isOver) {
        await log.append("a", payload);
        count++;
      }
    };
    await Promise.all(Array.from({ length: writers }, writer));
    return (count / (performance.now() - start)) * 1000;
  });
}

/** Measures entries per second for batches, with two batches in flight. */
export function batchedEntriesPerSecond(
  directory: string,
  batch: number,
  bytes: number,
  total: number,
  sync: "always" | "never" = "never",
): Promise<number> {
  return withLog(directory, { sync, segmentBytes: 1024 * 1024 * 1024 }, async (log) => {
    const append = Array.from({ length: batch }, () => new Uint8Array(bytes).fill(2));
    await log.appendBatch([{ topic: "a", append }]);
    const start = performance.now();
    let inFlight: Promise<unknown> = Promise.resolve();
    for (let count = 0; count < total; count += batch) {
      const next = log.appendBatch([{ topic: "a", append }]);
      await inFlight;
      inFlight = next;
    }
    await inFlight;
    return (total / (performance.now() - start)) * 1000;
  });
}

/**
 * Measures the median GB/s of reading a whole topic from the page cache, verifying every checksum.
 */
export function readGigabytesPerSecond(
  directory: string,
  bytes: number,
  total: number,
): Promise<number> {
  return withLog(directory, { sync: "never" }, async (log) => {
    const append = Array.from({ length: 1000 }, () => new Uint8Array(bytes).fill(3));
    for (let count = 0; count < total; count += append.length)
      await log.appendBatch([{ topic: "a", append }]);
    await log.sync();
    const samples: number[] = [];
    // The first reads need fresh memory from the operating system. Later ones reuse collected
    // buffers.
    for (let time = 0; time < 10; time++) samples.push(await readAll(log));
    return median(samples);
  });
}

async function readAll(log: Walrus): Promise<number> {
  const start = performance.now();
  let read = 0;
  for (let from = 1; from < log.bounds("a").next; ) {
    const entries = await log.read("a", from, { maxEntries: 16_384, maxBytes: 8 * 1024 * 1024 });
    for (const { payload } of entries) read += payload.length;
    from += entries.length;
  }
  return read / (performance.now() - start) / 1e6;
}

/** Measures the 99.9th percentile latency, in microseconds, of appends at a constant rate. */
export function latencyUnderLoad(
  directory: string,
  perSecond: number,
  milliseconds: number,
): Promise<number> {
  return withLog(directory, {}, async (log) => {
    const payload = new Uint8Array(256).fill(4);
    await log.append("a", payload);
    const taken: number[] = [];
    const pending: Promise<unknown>[] = [];
    const start = performance.now();
    for (let due = start; due < start + milliseconds; due += 1000 / perSecond) {
      while (performance.now() < due) await new Promise((resolve) => setImmediate(resolve));
      const called = performance.now();
      pending.push(log.append("a", payload).then(() => taken.push(performance.now() - called)));
    }
    await Promise.all(pending);
    taken.sort((a, b) => a - b);
    return (
      (taken[Math.min(taken.length - 1, Math.floor(taken.length * 0.999))] ?? Number.NaN) * 1000
    );
  });
}
