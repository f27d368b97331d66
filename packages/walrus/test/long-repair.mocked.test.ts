import { expect, test, vi } from "vitest";
import { openWalrus } from "../src/index.js";
import { repairWalrus } from "../src/tools/index.js";
import { CrashDisk } from "./support/crash-disk.js";

/** Lowers the segment size limit so that merged segments exceed it. */
vi.mock("../src/format/format.js", async (importOriginal) => ({
  ...(await importOriginal<object>()),
  maxSegmentBytes: 10_000,
}));

test("keeps the part after a gap when it is too large to merge into one segment", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: disk });
  for (let i = 1; i <= 60; i++) await log.append("a", new Uint8Array(400).fill(i));
  await log.close();
  const files = disk.files();
  files.delete("/log/0000000000000003.wal");
  const fileSystem = new CrashDisk(files);
  const { lost } = await repairWalrus("/log", {}, { fileSystem });
  const again = await openWalrus({ directory: "/log", verifyOnOpen: "all" }, { fileSystem });
  const { first, next } = again.bounds("a");
  expect(next).toBe(61);
  expect(first).toBeLessThan(30);
  expect(lost).toEqual([{ topic: "a", first: 1, next: first }]);
  expect((await again.read("a", first)).map(({ payload }) => payload[0])).toEqual(
    Array.from({ length: 61 - first }, (_, at) => first + at),
  );
  await again.close();
});
