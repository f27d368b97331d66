import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { openWalrus, type WalrusOptions } from "@octopii/walrus";
import { verifyWalrus } from "@octopii/walrus/tools";
import { createRow, type Row } from "../row.js";
import { bareReadGigabytesPerSecond, bareReads } from "./bare-disk.js";

const gib = 1024 ** 3;

const rounds = 5;

/** Measures opening and verifying a large log, and the memory of its index. */
export async function benchWalrusOpening(progress: (line: string) => void): Promise<Row[]> {
  const directory = mkdtempSync(
    resolve(process.env.OCTOPII_BENCH_DIRECTORY ?? ".", "walrus-opening-"),
  );
  try {
    const opening = await openingFigures(directory, 10e9, progress);
    return openingRows(opening, await indexMegabytes(directory));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function openingRows(opening: OpeningFigures, memory: number): Row[] {
  return [
    createRow({
      name: "walrus/recovery-scan",
      unit: "GB/s",
      better: "more",
      samples: opening.recoveryGigabytesPerSecond,
      goalRatio: 0.25,
      peer: { name: bareReads, samples: opening.bareGigabytesPerSecond },
    }),
    createRow({
      name: "walrus/verify",
      unit: "GB/s",
      better: "more",
      samples: opening.verifyGigabytesPerSecond,
    }),
    createRow({
      name: "walrus/open-10-gb",
      unit: "ms",
      better: "less",
      samples: opening.openMilliseconds,
      goalRatio: 1,
      peer: { name: `1 GB of ${bareReads}`, samples: opening.bareGigabyteMilliseconds },
    }),
    createRow({
      name: "walrus/index-of-10-million-entries",
      unit: "MB",
      better: "less",
      samples: [memory],
      goal: 200,
    }),
  ];
}

interface OpeningFigures {
  readonly openMilliseconds: readonly number[];
  /** The time to read 1 GB without a log, measured after each opening. */
  readonly bareGigabyteMilliseconds: readonly number[];
  /** The speed of reading without a log, measured after each recovery. */
  readonly bareGigabytesPerSecond: readonly number[];
  /** The speed of reading and checking every byte. */
  readonly verifyGigabytesPerSecond: readonly number[];
  /** The speed of opening a synced log that was not closed and consists of one unsealed segment. */
  readonly recoveryGigabytesPerSecond: readonly number[];
}

/** Writes a log of `bytes` bytes, closes it, and opens it repeatedly. */
async function openingFigures(
  directory: string,
  bytes: number,
  progress: (line: string) => void,
): Promise<OpeningFigures> {
  const path = `${directory}/large`;
  rmSync(path, { recursive: true, force: true });
  try {
    await fill(path, bytes, { segmentBytes: 64 * 1024 * 1024, sync: "never" }, progress);
    const openMilliseconds: number[] = [];
    const bareGigabyteMilliseconds: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const start = performance.now();
      const log = await openWalrus({ directory: path });
      openMilliseconds.push(performance.now() - start);
      await log.close();
      bareGigabyteMilliseconds.push(1000 / (await bareReadGigabytesPerSecond(directory)));
    }
    rmSync(path, { recursive: true, force: true });
    // Use the default sync policy. Opening an unsynced log also rewrites everything that may not be
    // on stable storage.
    await fill(path, gib / 2, { segmentBytes: gib }, progress);
    rmSync(`${path}/closed.mark`);
    const recovery: number[] = [];
    const bareGigabytesPerSecond: number[] = [];
    const verify: number[] = [];
    const [segment = ""] = readdirSync(path).filter((name) => name.endsWith(".wal"));
    const size = statSync(`${path}/${segment}`).size;
    for (let round = 0; round < rounds; round++) {
      const started = performance.now();
      await verifyWalrus(path);
      verify.push(size / (performance.now() - started) / 1e6);
      const start = performance.now();
      const log = await openWalrus({ directory: path, segmentBytes: gib });
      recovery.push(size / (performance.now() - start) / 1e6);
      await log.close();
      rmSync(`${path}/closed.mark`);
      bareGigabytesPerSecond.push(await bareReadGigabytesPerSecond(directory));
    }
    return {
      openMilliseconds,
      bareGigabyteMilliseconds,
      bareGigabytesPerSecond,
      verifyGigabytesPerSecond: verify,
      recoveryGigabytesPerSecond: recovery,
    };
  } finally {
    rmSync(path, { recursive: true, force: true });
  }
}

async function fill(
  path: string,
  bytes: number,
  options: Omit<WalrusOptions, "directory">,
  progress: (line: string) => void,
): Promise<void> {
  const log = await openWalrus({ directory: path, ...options });
  const append = Array.from({ length: 1000 }, () => new Uint8Array(1024).fill(5));
  let reportedBytes = 0;
  while (log.status().bytes < bytes) {
    await log.appendBatch([{ topic: "a", append }]);
    if (log.status().bytes < reportedBytes + gib) continue;
    reportedBytes = log.status().bytes;
    progress(`walrus, filling: ${(reportedBytes / gib).toFixed(1)} GiB`);
  }
  await log.close();
}

/** Measures the heap and buffer memory, in MB, of the index of ten million entries. */
async function indexMegabytes(directory: string): Promise<number> {
  const path = `${directory}/entries`;
  rmSync(path, { recursive: true, force: true });
  const used = (): number => {
    globalThis.gc?.();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return (heapUsed + arrayBuffers) / 1e6;
  };
  const log = await openWalrus({
    directory: path,
    sync: "never",
    segmentBytes: gib,
  });
  try {
    const append = Array.from({ length: 10_000 }, () => new Uint8Array(16));
    await log.appendBatch([{ topic: "a", append }]);
    const before = used();
    for (let count = append.length; count < 10_000_000; count += append.length)
      await log.appendBatch([{ topic: "a", append }]);
    return used() - before;
  } finally {
    await log.close();
    rmSync(path, { recursive: true, force: true });
  }
}
