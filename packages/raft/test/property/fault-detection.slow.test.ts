import { describe, expect, it } from "vitest";
import { createSchedule, shrink } from "./explore.ts";
import { logProfile, membershipProfile, readProfile } from "./profiles.ts";
import { runSchedule, type Schedule } from "./schedule.ts";

/** Returns the first schedule that fails with a deliberately broken setup. */
function findFailingSchedule(
  profile: Parameters<typeof createSchedule>[1],
  broken: Partial<Schedule["setup"]>,
  seeds: number,
): Schedule | null {
  for (let seed = 1; seed <= seeds; seed++) {
    const schedule = createSchedule(seed, profile);
    const failing = { ...schedule, setup: { ...schedule.setup, ...broken } };
    if (runSchedule(failing) !== null) return failing;
  }
  return null;
}

describe("random schedules", () => {
  it("are deterministic for a seed", () => {
    const [once, again] = [1, 2].map(() => {
      let summary = "";
      runSchedule(createSchedule(77, membershipProfile), (cluster) => {
        summary = `${cluster.describe()} ${JSON.stringify([...cluster.seen])}`;
      });
      return summary;
    });
    expect(once).toContain("leader");
    expect(once).toBe(again);
  });

  it("detect a disk that loses acknowledged writes, and shrink the failing schedule", () => {
    const failing = findFailingSchedule(logProfile, { isDiskHonest: false }, 200);
    expect(failing).not.toBeNull();
    if (failing === null) return;
    const shrunk = shrink(failing);
    expect(shrunk.actions.length).toBeLessThan(failing.actions.length / 3);
    expect(runSchedule(shrunk)?.message).toMatch(
      /lost|durable|safety|lacks|voted|restarts|not on the disks/,
    );
    expect(runSchedule({ ...shrunk, setup: { ...shrunk.setup, isDiskHonest: true } })).toBeNull();
  });

  it("detect clocks that drift more than maxClockDrift", () => {
    const failing = findFailingSchedule(readProfile, { clockRates: [0.2, 4, 4, 4, 4] }, 1500);
    expect(failing === null ? null : runSchedule(failing)?.message).toMatch(/stale read/);
  });
});
