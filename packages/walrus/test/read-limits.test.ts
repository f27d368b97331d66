import { expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

test.each([
  { options: {}, read: 1500, batch: 524 },
  { options: { maxEntries: undefined }, read: 1500, batch: 524 },
  { options: { maxEntries: 1400 }, read: 1400, batch: 1400 },
  { options: { maxBytes: 2_600_000 }, read: 1300, batch: 1300 },
  { options: { maxEntries: 1400, maxBytes: 4000 }, read: 2, batch: 2 },
])("applies only the limits in $options", async ({ options, read, batch }) => {
  const config = { directory: "/log", segmentBytes: 262_144 };
  await using log = await openWalrus(config, { fileSystem: new CrashDisk() });
  const append = Array.from({ length: 100 }, () => new Uint8Array(2000));
  for (let at = 0; at < 15; at++) await log.appendBatch([{ topic: "a", append }]);
  const cursor = log.cursor("a", "c");
  const results = [
    await log.read("a", 1, options),
    await log.readReverse("a", 1500, options),
    await cursor.peek(options),
    await cursor.consume(options),
  ];
  expect(results.map(({ length }) => length)).toEqual([read, read, batch, batch]);
});
