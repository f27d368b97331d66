import { expect, test, vi } from "vitest";
import { isWalrusError, openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { repairWalrus } from "../src/tools/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";
import { describeLog, payload } from "./support/model.ts";
import { WorkloadRun } from "./support/workload-run.ts";
import { smallLog, workloads } from "./support/workloads.ts";

/*
 * After a failed fsync, some kernels mark the affected pages as clean. The data stays readable, but
 * no later fsync makes it durable.
 */

/** Opens the log, retrying once because the injected fsync failure may hit the open itself. */
async function openAgain(options: WalrusOptions, disk: CrashDisk): ReturnType<typeof openWalrus> {
  return openWalrus(options, { fileSystem: disk }).catch(() =>
    openWalrus(options, { fileSystem: disk }),
  );
}

test.each(workloads)(
  "loses nothing acknowledged when any one fsync of %s fails",
  async (_, bursts, changes) => {
    const options = { ...smallLog, ...changes };
    const random = seededRandom(13);
    let failures = 0;
    for (let nth = 1; ; nth++) {
      const disk = new CrashDisk();
      const run = new WorkloadRun(options, disk);
      run.closesCleanly = false;
      disk.syncsUntilFailure = nth;
      await run.run(bursts).catch((error: unknown) => {
        if (!isWalrusError(error)) throw error;
      });
      if (disk.syncsUntilFailure > 0) break;
      await run.log?.close().catch(() => undefined);
      failures++;
      const log = await openAgain(options, disk);
      const found = await describeLog(log);
      if (!run.allowed.includes(found))
        expect.fail(`sync ${nth}: found\n${found}\nallowed\n${run.allowed.join("\nor\n")}`);
      await log.append("after the failure", payload("x"), { sync: true });
      // Remove later segments too, after the one whose removal may not be durable.
      for (let at = 0; at < 3; at++)
        await log.append("busy", payload("more", 3000), { sync: true });
      await log.truncateFront("busy", log.bounds("busy").next, { sync: true });
      const acknowledged = await describeLog(log);
      for (const crashed of disk.crashes(random, 4, 8)) {
        const left = await openWalrus(options, { fileSystem: crashed }).then(
          describeLog,
          (error: unknown) => String(error),
        );
        if (left !== acknowledged)
          expect.fail(
            `sync ${nth}: after a power cut there is\n${left}\ninstead of\n${acknowledged}`,
          );
      }
    }
    expect(failures).toBeGreaterThan(20);
  },
);

test("rewrites the tail during repair, in case the writer's last fsync failed", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ ...smallLog, preallocateBytes: 0 }, { fileSystem: disk });
  while (log.status().segments < 3) await log.append("a", payload("full", 500));
  await log.append("b", payload("sound", 100));
  disk.syncsUntilFailure = 1;
  await expect(log.append("b", payload("unsynced", 100))).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_IO_FAILED",
  });
  await log.close().catch(() => undefined);
  const sealed = await disk.open("/log/0000000000000001.wal", { mode: "readWrite" });
  await sealed.write([Uint8Array.of(0x15)], 700);
  await sealed.sync();
  await sealed.close();
  expect((await repairWalrus("/log", { acceptLoss: true }, { fileSystem: disk })).lost).not.toEqual(
    [],
  );
  const repaired = await openWalrus(smallLog, { fileSystem: disk });
  await repaired.append("b", payload("after", 100), { sync: true });
  const acknowledged = await describeLog(repaired);
  for (const crashed of disk.crashes(seededRandom(14), 8, 16)) {
    expect(
      await openWalrus(smallLog, { fileSystem: crashed }).then(describeLog, (error: unknown) =>
        String(error),
      ),
    ).toBe(acknowledged);
  }
});

test("fails an append to a new segment when a concurrent directory fsync fails", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ ...smallLog, preallocateBytes: 0 }, { fileSystem: disk });
  while (log.status().segments < 2) await log.append("a", payload("full", 500));
  await log.append("a", payload("last", 900));
  const syncNames = disk.syncDirectory.bind(disk);
  let syncs = 0;
  vi.spyOn(disk, "syncDirectory").mockImplementation(async (path) => {
    if (++syncs > 1) return syncNames(path);
    // Wait until the next segment is named, and let its own fsync complete first.
    while (![...disk.files().keys()].some((name) => name.endsWith("3.wal"))) await rest(1);
    disk.syncsUntilFailure = 1;
    const failed = syncNames(path);
    await failed.catch(() => rest());
    return failed;
  });
  await log.truncateFront("a", log.bounds("a").next - 1);
  await expect.poll(() => syncs).toBe(1);
  const append = follow(log.append("a", payload("lost", 3000)));
  await rest(500);
  expect(append.outcome).toBe("OCTOPII_WALRUS_IO_FAILED");
  expect(log.status().state).toBe("poisoned");
  await log.close().catch(() => undefined);
});

/**
 * Returns a log whose preallocation fsync is about to fail, and reports the failure later than a
 * subsequent fsync could complete.
 */
async function beingFilled(
  sync: "always" | "never",
): Promise<{ log: Walrus; disk: CrashDisk; fail: () => void }> {
  const disk = new CrashDisk();
  const open = disk.open.bind(disk);
  let fail: (() => void) | null = null;
  let isArmed = false;
  vi.spyOn(disk, "open").mockImplementation(async (path, options) => {
    const file = await open(path, options);
    const sync = file.sync.bind(file);
    file.sync = async () => {
      if (!isArmed) return sync();
      isArmed = false;
      await new Promise<void>((resolve) => (fail = resolve));
      disk.syncsUntilFailure = 1;
      await sync().catch(async (error: unknown) => {
        await rest(30);
        throw error;
      });
    };
    return file;
  });
  const log = await openWalrus(
    { directory: "/log", segmentBytes: 1024 * 1024, sync },
    { fileSystem: disk },
  );
  isArmed = true;
  await log.append("a", payload("starts preallocation"), { sync: true });
  await expect.poll(() => fail).not.toBeNull();
  return { log, disk, fail: () => fail?.() };
}

test.each(["a barrier", "an append that is synced"])(
  "fails %s after a preallocation fsync has dropped earlier writes",
  async (what) => {
    const { log, fail } = await beingFilled("never");
    await log.append("a", payload("written, not synced"));
    fail();
    await rest(5);
    const promised = follow(
      what === "a barrier" ? log.sync() : log.append("a", payload("more"), { sync: true }),
    );
    await rest(100);
    expect(promised.outcome).toBe("OCTOPII_WALRUS_IO_FAILED");
    expect(log.status().state).toBe("poisoned");
    await log.close().catch(() => undefined);
  },
);

test("fails an append when a concurrent preallocation fsync fails", async () => {
  const { log, disk, fail } = await beingFilled("always");
  disk.onIo = async (operation) => {
    if (operation !== "write") return;
    fail();
    await rest(5);
  };
  const append = follow(log.append("a", payload("lost")));
  await rest(100);
  expect(append.outcome).toBe("OCTOPII_WALRUS_IO_FAILED");
  expect(log.status().state).toBe("poisoned");
  await log.close().catch(() => undefined);
});

test("keeps preallocated zeros truncated after a failed fsync in an earlier close", async () => {
  const disk = new CrashDisk();
  const open = (fileSystem: CrashDisk): Promise<Walrus> =>
    openWalrus({ directory: "/log", preallocateBytes: 1024 }, { fileSystem });
  const log = await open(disk);
  await log.append("a", payload("kept"));
  const acknowledged = await describeLog(log);
  await rest(5);
  disk.syncsUntilFailure = 1;
  await expect(log.close()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
  await (await open(disk)).close();
  for (const crashed of disk.crashes(seededRandom(15)))
    expect(await open(crashed).then(describeLog)).toBe(acknowledged);
});
