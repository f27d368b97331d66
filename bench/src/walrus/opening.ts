import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { openWalrus, verifyWalrus, type WalrusOptions } from "@octopii/walrus";
import { type Row, rowOf } from "../row.js";

const gib = 1024 ** 3;

const rounds = 5;

/** What opening and reading a large log costs, and the memory of its index. */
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
    rowOf({
      name: "walrus/recovery-scan",
      unit: "GB/s",
      better: "more",
      samples: opening.recoveryGigabytesPerSecond,
      goal: 2,
    }),
    rowOf({
      name: "walrus/verify",
      unit: "GB/s",
      better: "more",
      samples: opening.verifyGigabytesPerSecond,
    }),
    rowOf({
      name: "walrus/open-10-gb",
      unit: "ms",
      better: "less",
      samples: opening.openMilliseconds,
      goal: 200,
    }),
    rowOf({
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
  /** Of reading every byte of the log and checking it. */
  readonly verifyGigabytesPerSecond: readonly number[];
  /** Of opening a log that was flushed and not closed, all of which is one unsealed segment. */
  readonly recoveryGigabytesPerSecond: readonly number[];
}

/** Makes a log of ten gigabytes, closes it, and opens it again and again. */
async function openingFigures(
  directory: string,
  bytes: number,
  progress: (line: string) => void,
): Promise<OpeningFigures> {
  const path = `${directory}/large`;
  rmSync(path, { recursive: true, force: true });
  try {
    await fill(path, bytes, { segmentBytes: 64 * 1024 * 1024, flush: "never" }, progress);
    const openMilliseconds: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const start = performance.now();
      const log = await openWalrus({ directory: path });
      openMilliseconds.push(performance.now() - start);
      await log.close();
    }
    rmSync(path, { recursive: true, force: true });
    // Flushed like most logs: of one that was not, opening also writes everything anew that may not have been on stable storage.
    await fill(path, gib / 2, { segmentBytes: gib }, progress);
    rmSync(`${path}/closed.mark`);
    const recovery: number[] = [];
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
    }
    return {
      openMilliseconds,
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
  let told = 0;
  while (log.status().bytes < bytes) {
    await log.appendBatch([{ topic: "a", append }]);
    if (log.status().bytes < told + gib) continue;
    told = log.status().bytes;
    progress(`walrus, filling: ${(told / gib).toFixed(1)} GiB`);
  }
  await log.close();
}

/** The heap and buffers that the index of ten million entries takes, in megabytes. */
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
    flush: "never",
    segmentBytes: gib,
    indexCacheBytes: gib,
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
