import { expect, test } from "vitest";
import { Reclaimer, type ReclaimerParts } from "../src/reclaim/reclaimer.js";

test("a segment that became removable while there was nothing to move goes as well: nobody else may ever ask for it", async () => {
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
      segmentBytes: 1_000,
      maxDiskBytes: null,
      whenFull: "wait",
      rewriteAtDeadRatio: 0.5,
    },
    state: { segments },
    budget: { lackingBytes: 0, serve: () => undefined },
    names: { sync: async () => undefined },
    fileSystem: {
      rename: async () => undefined,
      remove: async (path: string) => removed.push(path),
    },
    files: { retire: async () => undefined, path: (number: number) => `/log/${number}` },
    rewriter: { rewrite: async () => 0 },
    // What kept the entries from being moved is applied now.
    admission: { barrier: async () => (removable = 1) },
    kick: () => undefined,
    logger: null,
    ...{ isPoisoned: () => false, isClosing: () => false, isSynced: () => true },
  };
  const reclaimer = new Reclaimer(parts as unknown as ReclaimerParts);
  reclaimer.consider();
  await reclaimer.settled();
  expect(removed).toHaveLength(1);
});
