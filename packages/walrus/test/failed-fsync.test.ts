import { expect, test, vi } from "vitest";
import {
  isWalrusError,
  openWalrus,
  repairWalrus,
  type Walrus,
  type WalrusOptions,
} from "../src/index.js";
import { follow, rest } from "./support/calls.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";
import { describeLog, payload } from "./support/model.js";
import { WorkloadRun } from "./support/workload-run.js";
import { smallLog, workloads } from "./support/workloads.js";

/*
 * A sync that fails once and then lies: after a failed sync some systems take what was to be synced for clean. It stays visible, and
 * no later sync puts it on stable storage.
 */

/** Opens it again, as often as that needs: the sync may have failed while the log was opened before. */
async function openAgain(options: WalrusOptions, disk: CrashDisk): ReturnType<typeof openWalrus> {
  return openWalrus(options, { fileSystem: disk }).catch(() =>
    openWalrus(options, { fileSystem: disk }),
  );
}

test.each(workloads)(
  "whichever sync of %s fails and is lied about later, nothing acknowledged is lost",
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
      // What is dead goes now, behind the segment whose removal may have been lied about.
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

test("a repair syncs anew what it leaves, for the last sync of who wrote it may have failed", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ ...smallLog, preallocateBytes: 0 }, { fileSystem: disk });
  while (log.status().segments < 3) await log.append("a", payload("full", 500));
  await log.append("b", payload("sound", 100));
  disk.syncsUntilFailure = 1;
  await expect(log.append("b", payload("doubtful", 100))).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_IO_FAILED",
  });
  await log.close().catch(() => undefined);
  const sealed = await disk.open("/log/0000000000000001.wal", { mode: "readWrite" });
  await sealed.write([Uint8Array.of(0x15)], 700);
  await sealed.sync();
  await sealed.close();
  expect((await repairWalrus("/log", {}, { fileSystem: disk })).lost).not.toEqual([]);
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

test("an entry in a new segment is not acknowledged if the sync behind a removal failed beside, and took the segment's name for clean", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ ...smallLog, preallocateBytes: 0 }, { fileSystem: disk });
  while (log.status().segments < 2) await log.append("a", payload("full", 500));
  await log.append("a", payload("last", 900));
  const syncNames = disk.syncDirectory.bind(disk);
  let syncs = 0;
  vi.spyOn(disk, "syncDirectory").mockImplementation(async (path) => {
    if (++syncs > 1) return syncNames(path);
    // The next segment has its name by now, and whoever made it hears of its own sync first.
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

/** A log whose file is being filled with zeros, the sync of which has yet to fail: it is heard of later than a sync behind it could be. */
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
  await log.append("a", payload("its segment is filled ahead from now on"), { sync: true });
  await expect.poll(() => fail).not.toBeNull();
  return { log, disk, fail: () => fail?.() };
}

test.each(["a barrier", "an append that is synced"])(
  "%s fails if a sync of zeros has, and took what was written before for clean",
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

test("an append fails if a sync of zeros does while it is written, and takes it for clean", async () => {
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

test("the zeros behind the end do not come back in a closed log, though the sync of their cut failed at an earlier close", async () => {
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
