import { expect, it } from "vitest";
import { TimeShare } from "../src/index.ts";

/** Returns how many steps of 1 ms run after each of the given durations of other work. */
async function measureSlices(otherWorkMs: readonly number[], count = 1): Promise<number[]> {
  let now = 0;
  const callbacks: (() => void)[] = [];
  const time = {
    clock: { now: () => now, wallTime: () => now },
    scheduler: {
      setTimer: () => expect.fail("It needs no timer."),
      nextTurn: (callback: () => void) => void callbacks.push(callback),
    },
  };
  const shares = Array.from({ length: count }, () => new TimeShare(time));
  const work = async (): Promise<void> => {
    for (; ; now++) for (const share of shares) await share.step();
  };
  void work();
  const slices: number[] = [];
  for (const otherMs of otherWorkMs) {
    now += otherMs;
    const startedAt = now;
    for (const callback of callbacks.splice(0)) callback();
    await new Promise(setImmediate);
    slices.push(now - startedAt);
  }
  return slices;
}

it.each([
  [[20], 1, 20],
  [[20], 2, 20],
  [[500], 1, 100],
  [[100, 0, 0, 0, 0], 1, 20],
])(
  "beside turns with %j ms of other work, %i nested shares run %i ms in a turn",
  async (pattern, count, sliceMs) => {
    const turns = Array.from({ length: 100 }, (_, turn) => pattern[turn % pattern.length] ?? 0);
    const slices = await measureSlices(turns, count);
    const meanMs = slices.reduce((sum, ms) => sum + ms) / slices.length;
    expect(meanMs).toBeGreaterThan(0.8 * sliceMs);
    expect(meanMs).toBeLessThan(1.2 * sliceMs);
  },
);

it("does not follow a single pause with a slice of the same length", async () => {
  expect(Math.max(...(await measureSlices([0, 0, 80, 0, 0])))).toBeLessThanOrEqual(10);
});
