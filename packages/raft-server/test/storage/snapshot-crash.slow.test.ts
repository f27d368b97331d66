import type { PowerLossOptions } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  createContent,
  createMetadata,
  digest,
  SnapshotHarness,
  store,
} from "../support/snapshot-harness.ts";

// Two and three chunks long, so that a crash can hit the first chunk and the write that the others
// share.
const old = createContent(270_000, 1);
const fresh = createContent(530_000, 2);
const [oldDigest, freshDigest] = [digest(old), digest(fresh)];

/**
 * The write that the crash interrupts. Index 5 replaces the old snapshot; a higher index adds a
 * newer one.
 */
interface Scenario {
  readonly index: number;
  readonly hasOld: boolean;
}

/** Writes a snapshot, calls `onCommitted` once the commit resolves, and removes older snapshots. */
async function replace(
  harness: SnapshotHarness,
  index: number,
  onCommitted: () => void,
): Promise<void> {
  await store(harness.storage, 0, createMetadata(index), fresh);
  onCommitted();
  await harness.storage.removeBelow(0, index);
}

async function prepareHarness({ hasOld }: Scenario, seed: number): Promise<SnapshotHarness> {
  const harness = new SnapshotHarness(seed);
  if (hasOld) await harness.store(0, createMetadata(5), old);
  return harness;
}

/** Crashes {@link replace} after `events` simulation events. Returns whether it had finished. */
async function crashAfter(
  events: number,
  scenario: Scenario,
  powerLoss: PowerLossOptions | null,
  seed: number,
): Promise<boolean> {
  const harness = await prepareHarness(scenario, seed);
  const start = harness.world.events;
  let isCommitted = false;
  let isDone = false;
  const work = replace(harness, scenario.index, () => {
    isCommitted = true;
  });
  void work.then(() => {
    isDone = true;
  });
  await harness.world.runUntil(() => isDone || harness.world.events - start >= events);
  harness.restart(powerLoss);

  const label = `seed ${seed}, event ${events}, ${JSON.stringify(powerLoss)}`;
  const indexes = await harness.list();
  const contents = new Map<number, string>();
  for (const index of indexes) contents.set(index, await harness.read(0, index));
  const [isOld, isFresh] = [
    contents.get(5) === oldDigest,
    contents.get(scenario.index) === freshDigest,
  ];
  // No snapshot is corrupt, an existing snapshot is never lost without a replacement, and a
  // committed snapshot survives.
  expect([
    label,
    [...contents.values()].every((one) => one === oldDigest || one === freshDigest),
  ]).toEqual([label, true]);
  if (scenario.hasOld) expect([label, isOld || isFresh]).toEqual([label, true]);
  if (isCommitted) expect([label, isFresh]).toEqual([label, true]);
  expect([label, (await harness.names.catch(() => [])).length]).toEqual([label, indexes.length]);

  // The interrupted work can be retried.
  await harness.wait(replace(harness, scenario.index, () => undefined));
  expect([label, await harness.list(), await harness.read(0, scenario.index)]).toEqual([
    label,
    [scenario.index],
    freshDigest,
  ]);
  harness.restart({ unsynced: "lose" });
  // A removed snapshot may reappear after the crash, but it must be intact.
  expect([label, (await harness.list()).at(-1)]).toEqual([label, scenario.index]);
  for (const index of await harness.list())
    expect([oldDigest, freshDigest]).toContain(await harness.read(0, index));
  return isDone;
}

describe("a power failure at any point while a snapshot is written", () => {
  const scenarios: readonly (readonly [string, Scenario])[] = [
    ["the first snapshot", { index: 5, hasOld: false }],
    ["a replacement at the same index", { index: 5, hasOld: true }],
    ["a newer snapshot", { index: 9, hasOld: true }],
  ];
  const losses: readonly (PowerLossOptions | null)[] = [
    null,
    { unsynced: "lose" },
    { unsynced: "keep" },
    { unsynced: "prefix" },
    { unsynced: "subset" },
  ];

  it.each(scenarios)(
    "leaves only complete snapshots: %s",
    { timeout: 60_000 },
    async (_what, scenario) => {
      for (const loss of losses) {
        let events = 0;
        while (!(await crashAfter(events, scenario, loss, events + 1))) events += 1;
        // Guards against the loop ending before it has covered the crash points.
        expect(events).toBeGreaterThanOrEqual(10);
      }
    },
  );
});
