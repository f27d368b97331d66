import { mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { buildRustPeer, type StartRustPeer } from "../peers/rust-peer.js";
import { createRow, type Figure, measuredOrPublished, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import {
  bareAppends,
  bareReadGigabytesPerSecond,
  bareReads,
  bareWriteLoop,
  type FioResult,
  fioWriteAndSync,
} from "./bare-disk.js";
import {
  appendsPerSecond,
  batchedEntriesPerSecond,
  latencyUnderLoad,
  readGigabytesPerSecond,
} from "./log-runs.js";
import { rustEntriesPerSecond } from "./walrus-in-rust.js";

const rounds = readSize("OCTOPII_BENCH_ROUNDS", 5);
const milliseconds = readSize("OCTOPII_BENCH_ROUND_MS", 1_500);
/** The size on disk of a 256-byte entry. */
const recordBytes = 24 + 256;

const measured = [
  "bare",
  "bareBlocking",
  "bareMany",
  "bareMost",
  "bareBatches",
  "bareLong",
  "bareRead",
  "one",
  "blocking",
  "many",
  "most",
  "batches",
  "syncedBatches",
  "long",
  "read",
  "latency",
  "fioRate",
  "fioLatency",
  "rustOne",
  "rustSyncedBatches",
  "rustNever",
] as const;

/** One sample per round for each measurement. */
type Samples = Record<(typeof measured)[number], number[]>;

/**
 * Compares the log with plain writes and fio in interleaved rounds, on the file system of the
 * working directory.
 */
export async function benchWalrusSpeed(progress: (line: string) => void): Promise<Row[]> {
  const startRust = buildRustPeer("walrus", progress);
  const directory = mkdtempSync(resolve(process.env.OCTOPII_BENCH_DIRECTORY ?? ".", "walrus-"));
  try {
    const samples = Object.fromEntries(measured.map((name) => [name, []])) as unknown as Samples;
    // Warms up the JIT compiler for both write paths.
    for (const blocking of [false, true])
      await appendsPerSecond(directory, 1, 256, milliseconds, { blocking });
    for (let round = 1; round <= rounds; round++) {
      await measure(directory, samples);
      if (startRust !== null) await measureRust(startRust, directory, samples);
      progress(
        `walrus, round ${round} of ${rounds}: ${JSON.stringify(Object.fromEntries(Object.entries(samples).map(([name, all]) => [name, all.at(-1)])))}`,
      );
    }
    return [...diskRows(samples), ...speedRows(samples), ...rustRows(samples)];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(directory: string, samples: Samples): Promise<void> {
  // Measurements that are compared run back to back, because the disk's speed drifts.
  const bare = await bareWriteLoop(directory, milliseconds, "asynchronous");
  const one = await appendsPerSecond(directory, 1, 256, milliseconds);
  const fio: FioResult | null = fioWriteAndSync(directory, milliseconds / 1000);
  samples.bareBlocking.push(await bareWriteLoop(directory, milliseconds, "blocking"));
  samples.blocking.push(
    await appendsPerSecond(directory, 1, 256, milliseconds, { blocking: true }),
  );
  samples.bare.push(bare);
  samples.one.push(one);
  samples.bareMany.push(256 * (await bareAppends(directory, 256 * recordBytes, 2_000, "always")));
  samples.many.push(await appendsPerSecond(directory, 256, 256, milliseconds));
  samples.bareMost.push(4096 * (await bareAppends(directory, 4096 * recordBytes, 400, "always")));
  samples.most.push(await appendsPerSecond(directory, 4096, 256, milliseconds));
  samples.bareBatches.push(
    1000 * (await measurePageCacheWrites(directory, 1000 * recordBytes, 2_000)),
  );
  samples.batches.push(await batchedEntriesPerSecond(directory, 1000, 256, 2_000_000));
  samples.syncedBatches.push(
    await batchedEntriesPerSecond(directory, 1000, 256, 300_000, "always"),
  );
  samples.bareLong.push(
    (100 * 4096 * (await measurePageCacheWrites(directory, 100 * 4096, 1_500))) / 1e9,
  );
  samples.long.push(((await batchedEntriesPerSecond(directory, 100, 4096, 150_000)) * 4096) / 1e9);
  samples.bareRead.push(await bareReadGigabytesPerSecond(directory));
  samples.read.push(await readGigabytesPerSecond(directory, 1024, 300_000));
  samples.latency.push(await latencyUnderLoad(directory, one / 2, milliseconds));
  if (fio === null) return;
  samples.fioRate.push(fio.perSecond);
  samples.fioLatency.push(fio.p999Microseconds);
}

/**
 * Writes twice and measures the second pass. A virtual machine first has to get memory from its
 * host, which would slow down the first benchmark to run.
 */
async function measurePageCacheWrites(
  directory: string,
  writeBytes: number,
  count: number,
): Promise<number> {
  await bareAppends(directory, writeBytes, count, "never");
  return bareAppends(directory, writeBytes, count, "never");
}

async function measureRust(
  start: StartRustPeer,
  directory: string,
  samples: Samples,
): Promise<void> {
  const run = (
    sync: "always" | "never",
    writers: number,
    batch: number,
    entries: number,
  ): Promise<number> => rustEntriesPerSecond(start, directory, { sync, writers, batch, entries });
  samples.rustOne.push(await run("always", 1, 1, 5_000));
  samples.rustSyncedBatches.push(await run("always", 1, 1000, 300_000));
  // It syncs batches even with `never`, so the closest comparison is plain appends on both cores.
  samples.rustNever.push(await run("never", 2, 1, 1_000_000));
}

/** Creates the rows whose goal is a ratio to plain writes of the same size in the same run. */
function diskRows(samples: Samples): Row[] {
  const fio = "fio write + fdatasync, 256 B, in this run";
  const row = (
    name: string,
    ours: readonly number[],
    goalRatio: number,
    peer: string,
    peers: readonly number[],
  ): Row =>
    createRow({
      name: `walrus/append-always-${name}`,
      unit: "1/s",
      better: "more",
      samples: ours,
      goalRatio,
      peer: { name: peer, samples: peers },
    });
  const loop = "O_DSYNC loop on a zero-filled file, in this run";
  const groups = "plain O_DSYNC writes of one group commit to a growing file, in this run";
  return [
    row("1-writer", samples.one, 0.8, `asynchronous ${loop}`, samples.bare),
    row("blocking", samples.blocking, 0.7, `blocking ${loop}`, samples.bareBlocking),
    row("256-writers", samples.many, 0.5, groups, samples.bareMany),
    row("4096-writers", samples.most, 0.4, groups, samples.bareMost),
    createRow({
      name: "walrus/append-always-blocking-vs-fio",
      unit: "1/s",
      better: "more",
      samples: samples.blocking,
      peer: { name: fio, samples: samples.fioRate },
    }),
    createRow({
      name: "walrus/append-p99.9-at-half-load",
      unit: "µs",
      better: "less",
      samples: samples.latency,
      peer: { name: `${fio}, p99.9 of its syncs`, samples: samples.fioLatency },
    }),
  ];
}

function speedRows(samples: Samples): Row[] {
  const bare = "plain writes of the same size, in this run";
  return [
    createRow({
      name: "walrus/append-never-batches-of-1000",
      unit: "1/s",
      better: "more",
      samples: samples.batches,
      peer: measuredOrPublished(1_205_762, "Walrus in Rust", samples.rustNever),
    }),
    createRow({
      name: "walrus/append-never-batches-vs-page-cache",
      unit: "1/s",
      better: "more",
      samples: samples.batches,
      goalRatio: 0.2,
      peer: { name: bare, samples: samples.bareBatches },
    }),
    createRow({
      name: "walrus/append-never-4-kib",
      unit: "GB/s",
      better: "more",
      samples: samples.long,
      goalRatio: 0.4,
      peer: { name: bare, samples: samples.bareLong },
    }),
    createRow({
      name: "walrus/read-and-verify-1-kib",
      unit: "GB/s",
      better: "more",
      samples: samples.read,
      goalRatio: 0.15,
      peer: { name: bareReads, samples: samples.bareRead },
    }),
  ];
}

/**
 * Compares the same synced calls on both sides. The single writer is `blocking`, because Walrus in
 * Rust always blocks.
 */
function rustRows({ blocking, rustOne, syncedBatches, rustSyncedBatches }: Samples): Row[] {
  const row = (name: string, samples: readonly number[], peer: NonNullable<Figure["peer"]>): Row =>
    createRow({ name: `walrus/${name}-vs-rust`, unit: "1/s", better: "more", samples, peer });
  const appends = row(
    "append-always-blocking",
    blocking,
    measuredOrPublished(4_980, "Walrus in Rust", rustOne),
  );
  if (rustSyncedBatches.length === 0) return [appends];
  return [
    appends,
    row("append-always-batches-of-1000", syncedBatches, {
      name: "Walrus in Rust, in this run",
      samples: rustSyncedBatches,
    }),
  ];
}
