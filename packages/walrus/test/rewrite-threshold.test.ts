import { expect, it } from "vitest";
import { openWalrus } from "../src/index.ts";
import { rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

it.each([
  [47, 100, false],
  [53, 100, true],
  [14, 15, false],
])("with %i of %i entries dead, rewrites the live ones: %s", async (dead, total, expected) => {
  const options = { directory: "/log", segmentBytes: 65_536 };
  const log = await openWalrus(options, { fileSystem: new CrashDisk() });
  // The first entry keeps the oldest segment, and so all later ones, on disk.
  await log.append("slow", new Uint8Array(1));
  for (let count = 0; count < total; count++) await log.append("fast", new Uint8Array(8_000));
  const { bytes } = log.status();
  await log.truncateFront("fast", dead + 1);
  await rest(1000);
  expect(log.status().bytes < bytes).toBe(expected);
  expect([log.count("slow"), log.count("fast")]).toEqual([1, total - dead]);
  await log.close();
});
