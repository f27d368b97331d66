import { expect, test } from "vitest";
import { openHasher } from "../src/format/hasher.ts";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { payload } from "./support/model.ts";

test("copies entries to the hasher in batches when reading backwards", async () => {
  const log = await openWalrus({ directory: "/log" }, { fileSystem: new CrashDisk() });
  const append = Array.from({ length: 1000 }, (_, at) => payload(`${at}`, 600));
  await log.appendBatch([{ topic: "a", append }]);
  const hasher = await openHasher();
  const before = hasher.fillCount;
  const entries = await log.readReverse("a", 1000);
  expect(hasher.fillCount - before).toBeLessThan(10);
  expect(
    Buffer.concat(entries.map((entry) => entry.payload)).equals(Buffer.concat(append.toReversed())),
  ).toBe(true);
  await log.close();
});
