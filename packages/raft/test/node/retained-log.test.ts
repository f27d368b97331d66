import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { RetainedLog } from "../../src/node/snapshots/retained-log.ts";

/**
 * Creates a log of one-byte entries with snapshots at 100 and 200. Follower 2 is receiving the
 * first.
 */
function setUp(): { retained: RetainedLog; time: ReturnType<typeof createManualTime> } {
  const time = createManualTime();
  const retained = new RetainedLog(time.clock, undefined, { maxBytes: 150, stallMs: 1_000 }, 0);
  retained.applied(100);
  retained.snapshotAt(100);
  retained.hold(2, 100);
  retained.applied(100);
  retained.snapshotAt(200);
  return { retained, time };
}

it("retains the log from the snapshot being sent until the follower has caught up", () => {
  const { retained } = setUp();
  expect(retained.compactableTo(200, 190, () => 0)).toBe(100);
  retained.delivered(2);
  expect(retained.compactableTo(200, 190, () => 140)).toBe(140);
  // The follower is within the trailing entries but before the snapshot, so the next compaction
  // must not overtake it.
  expect(retained.compactableTo(200, 190, () => 195)).toBe(190);
  retained.applied(30);
  retained.snapshotAt(230);
  expect(retained.compactableTo(230, 220, () => 196)).toBe(196);
  expect(retained.compactableTo(230, 220, () => 230)).toBe(220);
  expect(retained.compactableTo(230, 220, () => 0)).toBe(220);
});

it("retains nothing for a follower that stalls, fails or exceeds the limit", () => {
  const still = setUp();
  still.retained.delivered(2);
  still.time.advance(999);
  expect(still.retained.compactableTo(200, 190, () => 100)).toBe(100);
  still.time.advance(1);
  expect(still.retained.compactableTo(200, 190, () => 100)).toBe(190);
  const failed = setUp();
  failed.retained.release(2);
  expect(failed.retained.compactableTo(200, 190, () => 100)).toBe(190);
  const slow = setUp();
  slow.retained.applied(50);
  slow.retained.snapshotAt(250);
  expect(slow.retained.compactableTo(250, 240, () => 0)).toBe(100);
  slow.retained.applied(1);
  slow.retained.snapshotAt(251);
  expect(slow.retained.compactableTo(251, 241, () => 0)).toBe(241);
});
