import { expect, it } from "vitest";
import type { JobAttempt } from "../../src/features/jobs/job-attempt.ts";
import { JobStarter } from "../../src/features/jobs/job-starter.ts";

it.each([
  [400, [1, 2, 3, 4]],
  [30, [2, 4]],
  [0, [4]],
])("starts four handlers of %i ms with pauses after %j of them", (computeMs, expected) => {
  let [now, started] = [0, 0];
  const timers: (() => void)[] = [];
  const starter = new JobStarter({
    clock: { now: () => now, wallTime: () => now },
    scheduler: {
      setTimer: (_, callback) => ({ cancel: () => undefined, index: timers.push(callback) }),
      nextTurn: () => expect.fail("One turn is too short for a renewal."),
    },
  });
  const run = async (): Promise<void> => {
    now += computeMs;
    started++;
  };
  for (let i = 0; i < 4; i++) starter.start({ run } as unknown as JobAttempt);
  const counts = [started];
  while (started < 4) {
    timers.shift()?.();
    counts.push(started);
  }
  expect(counts).toEqual(expected);
});
