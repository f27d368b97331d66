import { constants, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { crc32 } from "node:zlib";
import { openWalrus, type WalrusOptions } from "@octopii/walrus";
import { createRow, median, type Row } from "../row.js";

const rounds = 5;
const milliseconds = 2000;
const pieceBytes = 256 * 1024;

/**
 * Compares the log's design alternatives: how files are synced, whether they are preallocated with
 * zeros, and how records are hashed. See the design decisions in docs/architecture.md.
 */
export async function benchWalrusChoices(progress: (line: string) => void): Promise<Row[]> {
  const directory = mkdtempSync(
    resolve(process.env.OCTOPII_BENCH_DIRECTORY ?? ".", "walrus-choices-"),
  );
  try {
    return [...(await diskChoices(directory, progress)), ...(await hashChoices())];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** One way to write and sync 256 bytes. */
interface WriteStrategy {
  write(): Promise<unknown>;
  close(): Promise<unknown>;
}

const fileBytes = 8 * 1024 * 1024;

/**
 * Writes to a file prefilled with `content`, synced by the `O_DSYNC` flag or by an fdatasync call
 * after each write.
 */
async function bareFile(
  path: string,
  content: "zeros" | "old records" | "a hole" | "nothing",
  sync: "flag" | "call",
): Promise<WriteStrategy> {
  const flags =
    constants.O_RDWR |
    constants.O_CREAT |
    constants.O_EXCL |
    (sync === "flag" ? constants.O_DSYNC : 0);
  const file = await open(path, flags);
  if (content === "a hole") await file.truncate(fileBytes);
  else if (content !== "nothing")
    await file.write(new Uint8Array(fileBytes).fill(content === "zeros" ? 0 : 9));
  await file.datasync();
  const block = new Uint8Array(256).fill(7);
  let position = 0;
  return {
    async write() {
      await file.write(block, 0, block.length, position);
      if (sync === "call") await file.datasync();
      position += block.length;
    },
    close: () => file.close(),
  };
}

async function logFile(directory: string, options: Partial<WalrusOptions>): Promise<WriteStrategy> {
  const log = await openWalrus({ directory, ...options });
  const payload = new Uint8Array(256).fill(7);
  return { write: () => log.append("a", payload), close: () => log.close() };
}

/**
 * Writes per strategy before switching. Switching after every write would make them wait for each
 * other in the file system's journal.
 */
const writesPerTurn = 100;

/**
 * Returns the median write time of each strategy in microseconds. They alternate, so that drift in
 * the disk's speed affects all equally, and the order varies, so that none always follows the same
 * one.
 */
async function measureInterleaved(ways: readonly WriteStrategy[]): Promise<number[]> {
  const taken: number[][] = ways.map(() => []);
  const start = performance.now();
  for (let turn = 0; performance.now() - start < milliseconds; turn++) {
    for (let step = 0; step < ways.length; step++) {
      const at = (turn + step * (1 + (turn % (ways.length - 1)))) % ways.length;
      for (let again = 0; again < writesPerTurn; again++) {
        const before = performance.now();
        await ways[at]?.write();
        taken[at]?.push((performance.now() - before) * 1000);
      }
    }
  }
  for (const way of ways) await way.close();
  return taken.map(median);
}

async function diskChoices(directory: string, progress: (line: string) => void): Promise<Row[]> {
  const samples: number[][] = [];
  for (let round = 1; round <= rounds; round++) {
    const path = (name: string): string => `${directory}/${round}-${name}`;
    const ways = [
      await bareFile(path("zeros"), "zeros", "flag"),
      await bareFile(path("two-calls"), "zeros", "call"),
      await bareFile(path("growing"), "nothing", "flag"),
      await bareFile(path("hole"), "a hole", "flag"),
      await bareFile(path("recycled"), "old records", "flag"),
      await logFile(path("ahead"), {}),
      await logFile(path("not-ahead"), { preallocateBytes: 0 }),
    ];
    samples.push(await measureInterleaved(ways));
    progress(`walrus, file strategies, round ${round} of ${rounds}`);
  }
  const row = (name: string, ours: number, peer: string, theirs: number): Row => {
    const of = (way: number): number[] => samples.map((round) => round[way] ?? Number.NaN);
    return createRow({
      name: `walrus/choice-${name}`,
      unit: "µs",
      better: "less",
      samples: of(ours),
      peer: { name: peer, samples: of(theirs) },
    });
  };
  return [
    row("o-dsync", 0, "the same with fdatasync after each write", 1),
    row("zeros-ahead", 0, "the same with a file that grows with each write", 2),
    row("zeros-not-holes", 0, "the same with a sparse file", 3),
    row("zeros-not-recycled", 0, "the same over an old segment's records", 4),
    row("log-with-zeros-ahead", 5, "the log with preallocateBytes: 0", 6),
  ];
}

interface Xxhash {
  readonly mem: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  xxh64(at: number, length: number, seed: bigint): bigint;
}

/** TypeScript declares this global only for browsers. */
declare const WebAssembly: {
  instantiate(code: Uint8Array): Promise<{ readonly instance: { readonly exports: unknown } }>;
};

/**
 * Loads the hash function and its memory as the log uses them: input is copied there in large
 * chunks.
 */
async function openXxhash(): Promise<{
  readonly memory: Uint8Array;
  readonly hash: Xxhash["xxh64"];
}> {
  const main = fileURLToPath(import.meta.resolve("xxhash-wasm"));
  const { instance } = await WebAssembly.instantiate(
    readFileSync(join(dirname(main), "..", "workerd", "xxhash.wasm")),
  );
  const { mem, xxh64 } = instance.exports as Xxhash;
  mem.grow(pieceBytes / 65_536);
  return { memory: new Uint8Array(mem.buffer, mem.buffer.byteLength - pieceBytes), hash: xxh64 };
}

/** Compares checksums over consecutive records, one checksum per record. */
async function hashChoices(): Promise<Row[]> {
  const { memory, hash } = await openXxhash();
  const bytes = new Uint8Array(pieceBytes).fill(7);
  return [256, 4096].map((recordBytes) => {
    const xxhash: number[] = [];
    const crc: number[] = [];
    for (let round = 0; round < 2 * rounds; round++) {
      xxhash.push(
        gigabytesPerSecond(
          recordBytes,
          () => memory.set(bytes),
          (at) => hash(memory.byteOffset + at, recordBytes, 1n),
        ),
      );
      crc.push(
        gigabytesPerSecond(
          recordBytes,
          () => undefined,
          (at) => crc32(bytes.subarray(at, at + recordBytes)),
        ),
      );
    }
    // The first half of the rounds warms up the JIT compiler.
    const peer = { name: "zlib.crc32 of Node.js (32 bits)", samples: crc.slice(rounds) };
    return createRow({
      name: `walrus/choice-xxhash-${recordBytes}-b`,
      unit: "GB/s",
      better: "more",
      samples: xxhash.slice(rounds),
      peer,
    });
  });
}

function gigabytesPerSecond(
  recordBytes: number,
  begin: () => void,
  hash: (at: number) => unknown,
): number {
  const start = performance.now();
  let done = 0;
  while (performance.now() - start < 60) {
    begin();
    for (let at = 0; at < pieceBytes; at += recordBytes) hash(at);
    done += pieceBytes;
  }
  return done / (performance.now() - start) / 1e6;
}
