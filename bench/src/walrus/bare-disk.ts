import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, constants, openSync, rmSync, write, writeSync } from "node:fs";
import { open } from "node:fs/promises";
import { median } from "../row.js";

// Baselines: the disk's performance without a log, on the same file system and in the same run.
const blockBytes = 256;

const fileBytes = 4 * 1024 * 1024;

/** Measures sequential `O_DSYNC` writes per second to a zero-filled file. */
export async function bareWriteLoop(
  directory: string,
  milliseconds: number,
  mode: "asynchronous" | "blocking",
): Promise<number> {
  const path = `${directory}/bare`;
  const descriptor = openSync(
    path,
    constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC | constants.O_DSYNC,
    0o644,
  );
  writeSync(descriptor, new Uint8Array(fileBytes));
  const block = new Uint8Array(blockBytes).fill(7);
  const start = performance.now();
  let count = 0;
  while (performance.now() - start < milliseconds) {
    const position = (count * blockBytes) % fileBytes;
    if (mode === "blocking") writeSync(descriptor, block, 0, blockBytes, position);
    else await writeAt(descriptor, block, position);
    count++;
  }
  const rate = (count / (performance.now() - start)) * 1000;
  closeSync(descriptor);
  rmSync(path);
  return rate;
}

/**
 * Measures sequential asynchronous appends per second to a new file. This is the limit for a log
 * with no overhead.
 */
export async function bareAppends(
  directory: string,
  writeBytes: number,
  count: number,
  sync: "always" | "never",
): Promise<number> {
  const path = `${directory}/bare`;
  const descriptor = openSync(
    path,
    constants.O_RDWR | constants.O_CREAT | (sync === "always" ? constants.O_DSYNC : 0),
    0o644,
  );
  const block = new Uint8Array(writeBytes).fill(7);
  const start = performance.now();
  for (let done = 0; done < count; done++) await writeAt(descriptor, block, done * writeBytes);
  const rate = (count / (performance.now() - start)) * 1000;
  closeSync(descriptor);
  rmSync(path);
  return rate;
}

/** Describes {@link bareReadGigabytesPerSecond} in a row. */
export const bareReads = "plain reads from the page cache, in this run";

/** Measures sequential asynchronous reads of 1 MiB from the page cache into one buffer. */
export async function bareReadGigabytesPerSecond(directory: string): Promise<number> {
  const path = `${directory}/bare`;
  const block = new Uint8Array(1024 * 1024).fill(7);
  const bytes = 256 * block.length;
  const file = await open(path, "w+");
  try {
    for (let at = 0; at < bytes; at += block.length) await file.write(block);
    const samples: number[] = [];
    for (let pass = 0; pass < 5; pass++) {
      const start = performance.now();
      for (let at = 0; at < bytes; at += block.length) await file.read(block, 0, block.length, at);
      samples.push(bytes / (performance.now() - start) / 1e6);
    }
    return median(samples);
  } finally {
    await file.close();
    rmSync(path);
  }
}

function writeAt(descriptor: number, block: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    write(descriptor, block, 0, block.length, position, (error) =>
      error === null ? resolve() : reject(error),
    );
  });
}

/** The result of one fio job. */
export interface FioResult {
  readonly perSecond: number;
  readonly p999Microseconds: number;
}

/**
 * Runs fio with 256-byte writes, each followed by fdatasync. Returns the rate and the 99.9th
 * percentile of the sync latency, or null if fio is not installed.
 */
export function fioWriteAndSync(directory: string, seconds: number): FioResult | null {
  if (spawnSync("fio", ["--version"]).status !== 0) return null;
  const output = execFileSync(
    "fio",
    [
      "--name=w",
      "--rw=write",
      "--ioengine=sync",
      "--fdatasync=1",
      `--bs=${blockBytes}`,
      "--size=4m",
      "--overwrite=1",
      "--time_based=1",
      `--runtime=${seconds}`,
      `--directory=${directory}`,
      "--output-format=json",
    ],
    { encoding: "utf8" },
  );
  const [job] = (JSON.parse(output) as { jobs: readonly FioJob[] }).jobs;
  rmSync(`${directory}/w.0.0`, { force: true });
  if (job === undefined) return null;
  return {
    perSecond: job.write.iops,
    p999Microseconds: (job.sync.lat_ns.percentile?.["99.900000"] ?? Number.NaN) / 1000,
  };
}

interface FioJob {
  readonly write: { readonly iops: number };
  readonly sync: { readonly lat_ns: { readonly percentile?: Readonly<Record<string, number>> } };
}
