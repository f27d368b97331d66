import { noopLogger } from "@octopii/common";
import { expect, test } from "vitest";
import { Reclaimer, type ReclaimerDependencies } from "../src/reclaim/reclaimer.ts";

test("removes a segment that became dead while there was nothing to rewrite", async () => {
  let removable: number | null = null;
  const removed: string[] = [];
  const segments = {
    ...{ first: 1, last: 9, bytes: 9_000, deadBytes: 8_000, deadTo: 1 },
    removable: () => removable,
    removeFirst: () => {
      removable = null;
      segments.deadBytes = 0;
    },
  };
  const parts = {
    config: {
      directory: "/log",
      maxDiskBytes: null,
      whenFull: "wait",
    },
    limits: { segmentBytes: 1_000, maxBytes: null, hasRoomForRewrite: true },
    state: { segments },
    budget: { lackingBytes: 0, admitWaiters: () => undefined },
    logFiles: { run: async () => undefined },
    fileSystem: {
      rename: async () => undefined,
      remove: async (path: string) => removed.push(path),
    },
    files: { retire: async () => undefined, path: (number: number) => `/log/${number}` },
    rewriter: { rewrite: async () => 0 },
    // The barrier applies the truncation that blocked the rewrite.
    admission: { barrier: async () => (removable = 1) },
    wakeWriter: () => undefined,
    logger: noopLogger,
    writer: { failure: null, active: { unsyncedBytes: 0 }, findOwnershipError: () => null },
    isClosing: () => false,
  };
  const reclaimer = new Reclaimer(parts as unknown as ReclaimerDependencies);
  reclaimer.maybeStart();
  await reclaimer.settled();
  expect(removed).toHaveLength(1);
});
