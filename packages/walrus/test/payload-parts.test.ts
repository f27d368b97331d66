import { expect, test } from "vitest";
import { scratchBytes } from "../src/format/hasher.ts";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

test("joins the parts of a payload, and copies them before the call returns", async () => {
  const dependencies = { fileSystem: new CrashDisk() };
  const log = await openWalrus({ directory: "/log" }, dependencies);
  const lengths = [0, 5, 70_000, scratchBytes - 26, scratchBytes - 25, 5, 600_000];
  const entries = lengths.map((length, at) => [Uint8Array.of(1, at), Buffer.alloc(length, "abc")]);
  const external = Buffer.alloc(70_000, 7);
  const expected = [external, ...entries.map((parts) => Buffer.concat(parts)), external];
  const appended = log.appendBatch([{ topic: "a", append: [external, ...entries, external] }]);
  for (const part of entries.flat()) part.fill(9);
  await appended;
  await log.close();
  const again = await openWalrus({ directory: "/log", verifyOnOpen: "all" }, dependencies);
  const read = await again.read("a", 1, { maxBytes: 2 ** 24 });
  expect(read.map(({ payload }, at) => expected[at]?.equals(payload))).toEqual(
    expected.map(() => true),
  );
  await again.close();
});

test("rejects parts that are not bytes, or together exceed maxRecordBytes", async () => {
  const options = { directory: "/log", maxRecordBytes: 1_000 };
  const log = await openWalrus(options, { fileSystem: new CrashDisk() });
  const append = (parts: unknown) => log.appendBatch([{ topic: "a", append: [parts as never] }]);
  await expect(append([1, 2])).rejects.toThrow("must be a Uint8Array");
  await expect(append([new Uint8Array(500), new Uint8Array(501)])).rejects.toThrow("1001 bytes");
  expect(log.topics()).toEqual([]);
  await log.close();
});
