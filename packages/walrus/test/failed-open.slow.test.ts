import { spawnSync } from "node:child_process";
import { mkdtemp, readdir, readFile, rm, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { toDataView } from "@octopii/common";
import { nodeFileSystem } from "@octopii/system";
import { createSimulation } from "@octopii/testing";
import { afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { openHasher } from "../src/format/hasher.ts";
import { openWalrus, prepareWalrus, type WalrusOptions } from "../src/index.ts";
import { closedLog } from "./support/closed-log.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { payload } from "./support/model.ts";
import { snapshotDirectory, snapshotSimulatedDirectory } from "./support/snapshot.ts";

const segment = "0000000000000001.wal";

let directory: string;
beforeAll(prepareWalrus);
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

async function edit(
  name: string,
  change: (bytes: Uint8Array) => void | Promise<void>,
): Promise<void> {
  const bytes = await readFile(`${directory}/${name}`);
  await change(bytes);
  await writeFile(`${directory}/${name}`, bytes);
}

/** Reasons for a failed open: how to spoil the log, and the options to open it with. */
const failures: Record<
  string,
  { code: string; spoil: () => Promise<void>; options?: Partial<WalrusOptions> }
> = {
  "corruption in the middle": {
    code: "CORRUPT",
    spoil: () => edit(segment, (bytes) => void bytes.fill(0xee, 120, 124)),
  },
  "a corrupt marker": {
    code: "CORRUPT",
    spoil: () => edit("closed.mark", (bytes) => void bytes.fill(7, 33, 40)),
  },
  "a missing segment": { code: "CORRUPT", spoil: () => unlink(`${directory}/${segment}`) },
  "a later version": {
    code: "UNSUPPORTED_VERSION",
    spoil: () =>
      edit(segment, async (bytes) => {
        bytes[8] = 9;
        toDataView(bytes).setBigUint64(
          56,
          (await openHasher()).hash(bytes.subarray(0, 56), 0n),
          true,
        );
      }),
  },
  "another log": {
    code: "WRONG_LOG",
    spoil: async () => undefined,
    options: { expectedLogId: "0123456789abcdef".repeat(2) },
  },
};

async function writeClaim(name: string, pid: number, nonce: string): Promise<void> {
  // Start from a real claim, so that the owner appears to be on this host.
  const scratch = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  const log = await openWalrus({ directory: scratch });
  const claim = JSON.parse(await readFile(`${scratch}/lock`, "utf8")) as object;
  await log.close();
  await rm(scratch, { recursive: true });
  const fields = { pid, nonce };
  await writeFile(`${directory}/${name}`, JSON.stringify({ ...claim, ...fields }));
}

/** The lock files left by earlier processes. */
const owners: Record<string, () => Promise<void>> = {
  "no earlier owner": async () => undefined,
  "a killed owner": async () =>
    writeClaim("lock", spawnSync(process.execPath, ["--version"]).pid, "aa"),
  "a killed owner and one that was killed while it opened the log": async () => {
    const { pid } = spawnSync(process.execPath, ["--version"]);
    await writeClaim("lock", pid, "aa");
    await writeClaim("lock.takeover.aa", pid, "bb");
    await writeClaim("lock.claim.cc", pid, "cc");
  },
};

const cases = Object.keys(failures).flatMap((why) =>
  Object.keys(owners).map((who) => [why, who] as const),
);

test.each(cases)(
  "leaves the directory unchanged when open fails for %s after %s",
  async (why, who) => {
    const log = await openWalrus({ directory });
    for (let index = 0; index < 3; index++) await log.append("a", payload(`${index}`, 100));
    await log.close();
    const { code, spoil, options } = failures[why] ?? expect.fail();
    await spoil();
    await owners[who]?.();
    await writeFile(`${directory}/0000000000000009.wal.tmp`, "half a segment");
    const before = await snapshotDirectory(directory);
    for (let round = 0; round < 2; round++) {
      await expect(openWalrus({ directory, ...options })).rejects.toMatchObject({
        code: `OCTOPII_WALRUS_${code}`,
      });
      expect(await snapshotDirectory(directory)).toEqual(before);
    }
  },
);

test("replaces stale lock files by its own, and removes that on close", async () => {
  await owners["a killed owner and one that was killed while it opened the log"]?.();
  const log = await openWalrus({ directory });
  const names = await readdir(directory);
  expect(names.filter((name) => !name.startsWith("lock.beacon."))).toEqual([segment, "lock"]);
  expect(JSON.parse(await readFile(`${directory}/lock`, "utf8"))).toMatchObject({
    pid: process.pid,
  });
  await log.close();
  expect(await readdir(directory)).toEqual([segment, "closed.mark"]);
});

test("leaves a live owner's directory unchanged", async () => {
  await (await openWalrus({ directory })).close();
  const lock = await nodeFileSystem.lock(directory);
  const before = await snapshotDirectory(directory);
  await expect(openWalrus({ directory })).rejects.toMatchObject({ code: "OCTOPII_WALRUS_LOCKED" });
  expect(await snapshotDirectory(directory)).toEqual(before);
  await lock.release();
});

test("leaves a simulated disk unchanged on a failed open, and later takes a stale lock", async () => {
  const world = createSimulation({ seed: 1 });
  let process = world.process("node");
  const open = (options: Partial<WalrusOptions> = {}) => {
    const { fileSystem, scheduler, random } = process;
    return world.runUntilSettled(
      openWalrus({ directory: "log", ...options }, { fileSystem, scheduler, random }),
    );
  };
  const expectOpenError = async (
    code: string,
    options: Partial<WalrusOptions> = {},
  ): Promise<void> => {
    const before = await snapshotSimulatedDirectory(world, process, "log");
    await expect(open(options)).rejects.toMatchObject({ code: `OCTOPII_WALRUS_${code}` });
    expect(await snapshotSimulatedDirectory(world, process, "log")).toEqual(before);
  };
  const path = `log/${segment}`;
  for (const killed of [false, true]) {
    const log = await open();
    for (let index = 0; index < 3; index++)
      await world.runUntilSettled(log.append("a", payload(`${index}`, 100)));
    if (!killed) await world.runUntilSettled(log.close());
    process.kill();
    process = process.restart();
    expect(process.disk.readCached("log/lock") !== null).toBe(killed);
    process.disk.flipByte(path, 120);
    await expectOpenError("CORRUPT");
    process.disk.flipByte(path, 120);
    await expectOpenError("WRONG_LOG", { expectedLogId: "0123456789abcdef".repeat(2) });
    process.disk.failNext("read", { code: "EIO" });
    await expectOpenError("IO_FAILED");
  }
  const former = process.disk.readCached("log/lock");
  const log = await open();
  expect(process.disk.readCached("log/lock")).not.toEqual(former);
  await world.runUntilSettled(log.close());
  expect(process.disk.readCached("log/lock")).toBe(null);
});

test("keeps the clean shutdown marker when the last segment is not writable", async () => {
  const fileSystem = new CrashDisk(await closedLog());
  const before = fileSystem.files();
  const open = fileSystem.open.bind(fileSystem);
  const denied = Object.assign(new Error("EACCES"), { code: "EACCES" });
  fileSystem.open = (path, options) =>
    options.mode === "readWrite" ? Promise.reject(denied) : open(path, options);
  await expect(openWalrus({ directory: "/log" }, { fileSystem })).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_IO_FAILED",
  });
  expect(fileSystem.files()).toEqual(before);
});
