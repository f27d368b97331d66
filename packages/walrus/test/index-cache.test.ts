import { expect, test } from "vitest";
import { openHasher } from "../src/format/hasher.ts";
import { IndexCache } from "../src/read/index-cache.ts";
import type { SegmentFiles } from "../src/read/segment-files.ts";
import { EntryTable } from "../src/state/entry-table.ts";

test("accounts for the fixed overhead of many single-entry tables", async () => {
  const capacity = 1024 * 1024;
  const cache = new IndexCache({} as SegmentFiles, await openHasher(), () => 0n, capacity);
  const tables = Array.from({ length: 20_000 }, (_, at) => new EntryTable(at, 1, 1));
  for (const table of tables) cache.hold([table]);
  const held = tables.filter(({ locations }) => locations !== null).length;
  // About 300 bytes each.
  expect(held).toBeGreaterThan(capacity / 600);
  expect(held).toBeLessThan(capacity / 200);
  expect(cache.bytes).toBeLessThanOrEqual(capacity);
});
