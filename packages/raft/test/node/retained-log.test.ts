import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { RetainedLog } from "../../src/node/snapshots/retained-log.js";

/** A log of which each entry has a byte, with snapshots at 100 and 200; follower 2 is sent the first of them. */
function lab(): { retained: RetainedLog; time: ReturnType<typeof createManualTime> } {
  const time = createManualTime();
  const retained = new RetainedLog(time.clock, undefined, { maxBytes: 150, stallMs: 1_000 }, 0);
  retained.applied(100);
  retained.snapshotAt(100);
  retained.hold(2, 100);
  retained.applied(100);
  retained.snapshotAt(200);
  return { retained, time };
}

it("the log is kept from the snapshot that is on its way, then from where the follower stands, until it has caught up", () => {
  const { retained } = lab();
  expect(retained.compactableTo(200, 190, () => 0)).toBe(100);
  retained.delivered(2);
  expect(retained.compactableTo(200, 190, () => 140)).toBe(140);
  // In the tail, but not at the snapshot yet: the next one must not overtake it.
  expect(retained.compactableTo(200, 190, () => 195)).toBe(190);
  retained.applied(30);
  retained.snapshotAt(230);
  expect(retained.compactableTo(230, 220, () => 196)).toBe(196);
  expect(retained.compactableTo(230, 220, () => 230)).toBe(220);
  expect(retained.compactableTo(230, 220, () => 0)).toBe(220);
});

it("it is kept for nobody who stands still, has failed, or needs more than the limit", () => {
  const still = lab();
  still.retained.delivered(2);
  still.time.advance(999);
  expect(still.retained.compactableTo(200, 190, () => 100)).toBe(100);
  still.time.advance(1);
  expect(still.retained.compactableTo(200, 190, () => 100)).toBe(190);
  const failed = lab();
  failed.retained.release(2);
  expect(failed.retained.compactableTo(200, 190, () => 100)).toBe(190);
  const slow = lab();
  slow.retained.applied(50);
  slow.retained.snapshotAt(250);
  expect(slow.retained.compactableTo(250, 240, () => 0)).toBe(100);
  slow.retained.applied(1);
  slow.retained.snapshotAt(251);
  expect(slow.retained.compactableTo(251, 241, () => 0)).toBe(241);
});
