import type * as Fs from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { blockingFileSystem, nodeFileSystem } from "@octopii/system";
import { expect, test, vi } from "vitest";
import { openWalrus } from "../src/index.ts";
import { seededRandom } from "./support/crash-disk.ts";
import { describeLog } from "./support/model.ts";
import { WorkloadRun } from "./support/workload-run.ts";
import { smallLog, workloads } from "./support/workloads.ts";

/** Counts the short writes and reads. */
const short = vi.hoisted(() => ({ writes: 0, reads: 0, random: (): number => 1 }));

/** Makes Node.js randomly write or read only part of a buffer, as POSIX allows. */
vi.mock("node:fs", async (importOriginal) => {
  const real = await importOriginal<typeof Fs>();
  const part = (length: number, kind: "writes" | "reads"): number => {
    if (length < 2 || short.random() < 0.5) return length;
    short[kind]++;
    return 1 + Math.floor(short.random() * (length - 1));
  };
  const takePart = (buffers: readonly Uint8Array[]): Uint8Array[] => {
    const some = buffers.slice(0, part(buffers.length, "writes"));
    const last = some.pop() ?? new Uint8Array(0);
    return [...some, last.subarray(0, part(last.length, "writes"))];
  };
  type Call = (...args: unknown[]) => unknown;
  const cut = (call: unknown, kind: "writes" | "reads"): Call => {
    return (file, buffer, offset, length, ...rest) =>
      (call as Call)(file, buffer, offset, part(length as number, kind), ...rest);
  };
  const cutAll = (call: unknown): Call => {
    return (file, buffers, ...rest) =>
      (call as Call)(file, takePart(buffers as Uint8Array[]), ...rest);
  };
  return {
    ...real,
    write: cut(real.write, "writes"),
    writeSync: cut(real.writeSync, "writes"),
    writev: cutAll(real.writev),
    writevSync: cutAll(real.writevSync),
    read: cut(real.read, "reads"),
    readSync: cut(real.readSync, "reads"),
  };
});

test.each([
  ["asynchronous", nodeFileSystem],
  ["blocking", blockingFileSystem],
])("handles short %s writes and reads on real files", async (_, fileSystem) => {
  const directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  Object.assign(short, { writes: 0, reads: 0, random: seededRandom(3) });
  try {
    for (const [name, bursts, changes] of workloads) {
      const options = { ...smallLog, ...changes, directory: `${directory}/${name}` };
      const run = new WorkloadRun(options, fileSystem);
      await run.run(bursts);
      const log = await openWalrus({ ...options, verifyOnOpen: "all" }, { fileSystem });
      expect([await describeLog(log)]).toEqual(run.allowed);
      await log.append("long", new Uint8Array(8192).fill(1));
      await log.close();
    }
    expect(short.writes).toBeGreaterThan(100);
    expect(short.reads).toBeGreaterThan(100);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});
