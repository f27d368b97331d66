import { expect, test, vi } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import { CrashDisk, type Operation, seededRandom } from "./support/crash-disk.ts";
import { describeLog, payload } from "./support/model.ts";

const options = { directory: "/log", segmentBytes: 4096 };
const failure = (code: string): Error =>
  Object.assign(new Error(`${code}: made to fail`), { code });

function failOnce(disk: CrashDisk, operation: Operation, path: RegExp, code = "EIO"): void {
  disk.fault = (done, at) => {
    if (done !== operation || !path.test(at)) return null;
    disk.fault = null;
    return failure(code);
  };
}

async function opened(): Promise<{ disk: CrashDisk; log: Walrus }> {
  const disk = new CrashDisk();
  const log = await openWalrus(options, { fileSystem: disk });
  await log.append("a", payload("a1"));
  return { disk, log };
}

async function expectPoisoned(log: Walrus): Promise<void> {
  const poisoned = { code: "OCTOPII_WALRUS_POISONED", outcome: "failed" };
  await expect(log.append("a", payload("x"))).rejects.toMatchObject(poisoned);
  await expect(log.appendBatch([{ topic: "b", append: [payload("x")] }])).rejects.toMatchObject(
    poisoned,
  );
  await expect(log.truncateFront("a", 2)).rejects.toMatchObject(poisoned);
  await expect(log.sync()).rejects.toMatchObject(poisoned);
  await expect(log.read("a", 1)).rejects.toMatchObject(poisoned);
  expect(log.status()).toMatchObject({ state: "poisoned", queuedBytes: 0 });
}

test("poisons the log on a failed write: its calls are unknown, later ones failed", async () => {
  const { disk, log } = await opened();
  const behind: Promise<unknown>[] = [];
  failOnce(disk, "write", /\.wal$/);
  disk.onIo = async (operation) => {
    if (operation !== "write") return;
    disk.onIo = null;
    behind.push(log.append("a", payload("behind")), log.truncateFront("a", 2), log.sync());
  };
  const results = await Promise.allSettled([
    log.append("a", payload("a2")),
    log.append("b", payload("b1")),
  ]);
  for (const result of results) {
    expect(result).toMatchObject({
      status: "rejected",
      reason: { code: "OCTOPII_WALRUS_IO_FAILED", outcome: "unknown" },
    });
  }
  const later = await Promise.allSettled(behind);
  expect(later).toHaveLength(3);
  for (const result of later) {
    expect(result).toMatchObject({
      status: "rejected",
      reason: { code: "OCTOPII_WALRUS_IO_FAILED", outcome: "failed" },
    });
  }
  await expectPoisoned(log);
  await log.close();
  expect([...disk.files().keys()], "a poisoned log gets no clean shutdown marker").toEqual([
    "/log/0000000000000001.wal",
  ]);
});

test("makes the remains of a failed write durable before a reopen exposes them", async () => {
  const { disk, log } = await opened();
  disk.syncsUntilFailure = 1;
  await expect(log.append("a", payload("a2"))).rejects.toMatchObject({ outcome: "unknown" });
  await log.close();
  const reopened = await openWalrus(options, { fileSystem: disk });
  const seen = await describeLog(reopened);
  expect(reopened.bounds("a").next).toBe(3);
  for (const crashed of disk.crashes(seededRandom(1))) {
    expect(await describeLog(await openWalrus(options, { fileSystem: crashed }))).toBe(seen);
  }
});

test.each<[string, Operation, RegExp]>([
  ["the seal", "write", /1\.wal$/],
  ["the head of the next segment", "write", /2\.wal\.tmp$/],
  ["the sync of the head", "sync", /2\.wal\.tmp$/],
  ["its creation", "open", /2\.wal\.tmp$/],
  ["its renaming", "rename", /2\.wal$/],
  ["the sync of the directory", "syncDirectory", /./],
])(
  "poisons the log and writes no waiting call if %s fails during a roll",
  async (_, operation, path) => {
    const { disk, log } = await opened();
    await log.append("a", payload("a2", 3700));
    failOnce(disk, operation, path, "ENOSPC");
    const results = await Promise.allSettled([
      log.append("a", payload("a3", 200)),
      log.append("a", payload("a4")),
    ]);
    for (const result of results) {
      expect(result).toMatchObject({
        status: "rejected",
        reason: { code: "OCTOPII_WALRUS_IO_FAILED", outcome: "failed" },
      });
    }
    await expectPoisoned(log);
    await log.close();
    const reopened = await openWalrus(options, { fileSystem: disk });
    expect(reopened.bounds("a")).toEqual({ first: 1, next: 3 });
    expect(await reopened.append("a", payload("a3", 200))).toBe(3);
    await reopened.close();
  },
);

test("retries a failed segment removal, and poisons the log if its fsync fails", async () => {
  const { disk, log } = await opened();
  await log.append("a", payload("a2", 3600));
  await log.append("a", payload("a3", 3000));
  const rename = vi.spyOn(disk, "rename").mockRejectedValue(failure("EBUSY"));
  await log.truncateFront("a", 3);
  await log.append("a", payload("a4", 10));
  expect(log.status()).toMatchObject({ state: "open", firstSegment: 1, segments: 2 });
  rename.mockRestore();
  await log.append("a", payload("a5", 3000));
  await log.append("a", payload("a6", 10));
  await expect.poll(() => log.status().firstSegment).toBe(2);
  await log.truncateFront("a", 4);
  failOnce(disk, "syncDirectory", /./);
  await log.truncateFront("a", 5);
  await expect.poll(() => log.status().state).toBe("poisoned");
  await expectPoisoned(log);
  await log.close();
  const reopened = await openWalrus(options, { fileSystem: disk });
  expect(reopened.bounds("a")).toEqual({ first: 5, next: 7 });
});

test("rejects a failed read and stays usable", async () => {
  const { disk, log } = await opened();
  failOnce(disk, "read", /\.wal$/);
  await expect(log.read("a", 1)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
  expect((await log.read("a", 1)).length).toBe(1);
  await log.close();
  const reopened = await openWalrus(options, { fileSystem: disk });
  failOnce(disk, "open", /\.wal$/, "EMFILE");
  await expect(reopened.read("a", 1)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_IO_FAILED",
    cause: { code: "EMFILE" },
  });
  expect((await reopened.read("a", 1)).length).toBe(1);
  expect(await reopened.append("a", payload("a2"))).toBe(2);
});

test("rejects a read when the index of a sealed segment is unreadable", async () => {
  const { disk, log } = await opened();
  await log.append("a", payload("a2", 3600));
  await log.append("a", payload("a3", 3000));
  await log.close();
  const reopened = await openWalrus(options, { fileSystem: disk });
  for (const operation of ["open", "read"] as const) {
    failOnce(disk, operation, /1\.wal$/);
    await expect(reopened.read("a", 1)).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_IO_FAILED",
      cause: { code: "EIO" },
    });
  }
  expect((await reopened.read("a", 1)).length).toBe(3);
});

test("verifies checksums on read", async () => {
  const { disk, log } = await opened();
  await log.append("a", payload("secret"));
  disk.overwrite(
    "/log/0000000000000001.wal",
    Buffer.from(disk.files().get("/log/0000000000000001.wal") ?? []).indexOf("secret"),
    0,
  );
  expect((await log.read("a", 1, { maxEntries: 1 })).length).toBe(1);
  await expect(log.read("a", 1)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_CORRUPT",
    message: expect.stringContaining("entry 2"),
  });
});

test.each<[Operation, RegExp]>([
  ["read", /\.wal$/],
  ["open", /\.wal$/],
  ["remove", /\.mark$/],
  ["syncDirectory", /./],
])("releases the lock and loses nothing when %s fails during open", async (operation, path) => {
  const { disk, log } = await opened();
  await log.close();
  failOnce(disk, operation, path);
  await expect(openWalrus(options, { fileSystem: disk })).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_IO_FAILED",
  });
  expect(disk.isLocked).toBe(false);
  const reopened = await openWalrus(options, { fileSystem: disk });
  expect(reopened.bounds("a")).toEqual({ first: 1, next: 2 });
});

test("rejects close() and releases the lock when the marker cannot be written", async () => {
  const { disk, log } = await opened();
  failOnce(disk, "write", /mark/, "ENOSPC");
  await expect(log.close()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
  expect(disk.isLocked).toBe(false);
  const reopened = await openWalrus(options, { fileSystem: disk });
  expect(reopened.status().recovery.clean).toBe(false);
  expect(reopened.bounds("a")).toEqual({ first: 1, next: 2 });
});

test.each(["when it is closed", "before"])(
  "rejects close() if an fsync that failed %s may have lost acknowledged data",
  async (when) => {
    const disk = new CrashDisk();
    const log = await openWalrus({ ...options, sync: "never" }, { fileSystem: disk });
    await log.append("a", payload("a1"));
    disk.syncsUntilFailure = 1;
    if (when === "before")
      await expect(log.sync()).rejects.toMatchObject({
        code: "OCTOPII_WALRUS_IO_FAILED",
        outcome: "unknown",
      });
    await expect(log.close()).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_IO_FAILED",
      cause: { code: "EIO" },
    });
    expect(disk.isLocked).toBe(false);
    const reopened = await openWalrus(options, { fileSystem: disk });
    expect(reopened.count("a")).toBe(1);
  },
);

test.each([
  (): void => {
    throw failure("METRICS");
  },
  (): unknown => Promise.reject(failure("METRICS")),
])("logs the error of a failing onSync and keeps writing (%#)", async (onSync) => {
  const logger = { trace: vi.fn(), debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const log = await openWalrus(options, { fileSystem: new CrashDisk(), logger, onSync });
  expect(await log.append("a", payload("a1"))).toBe(1);
  expect(await log.append("a", payload("a2"), { sync: false })).toBe(2);
  await log.close();
  const warning = [{ error: failure("METRICS") }, "The onSync callback failed"];
  expect(logger.warn.mock.calls).toEqual([warning, warning]);
});
