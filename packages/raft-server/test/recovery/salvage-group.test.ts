import { createSimulation } from "@octopii/testing";
import type { LogContents } from "@octopii/walrus/tools";
import { expect, it } from "vitest";
import { FileSnapshotStorage } from "../../src/index.ts";
import { salvageGroup } from "../../src/recovery/salvage-group.ts";
import { encodeEntry } from "../../src/storage/entry-record.ts";

/** A log without a hard state, whose entries 1 and 2, and 3 and 4, are in separate ranges. */
const createSplitLog = (terms: readonly number[]): LogContents => ({
  topics: [
    { name: "raft/0/entries", first: 3, next: 5, cursors: {} },
    { name: "raft/0/entries.salvaged-1", first: 1, next: 3, cursors: {} },
  ],
  read: async (_, index) => {
    const entry = {
      index,
      term: terms[index - 1] ?? 0,
      kind: "noop",
      data: new Uint8Array(0),
    } as const;
    return [{ index, payload: Buffer.concat(encodeEntry(entry)) }];
  },
});

it.each([
  ["joins ranges that meet within a term", [1, 2, 2, 5], 4, []],
  [
    "does not join a range to one that may have been replaced",
    [1, 1, 2, 5],
    2,
    [expect.stringContaining("up to 2 by a later leader")],
  ],
])("%s, and keeps the highest term", async (_, terms, lastIndex, otherLosses) => {
  const world = createSimulation({ seed: 1 });
  const snapshots = new FileSnapshotStorage("/snapshots", world.process("n1").fileSystem);
  const group = await world.runUntilSettled(salvageGroup(createSplitLog(terms), snapshots));
  expect(await world.runUntilSettled(group.inspect())).toMatchObject({
    lastIndex,
    currentTerm: 5,
    otherLosses,
  });
});
