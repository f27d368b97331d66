import { expect, it } from "vitest";
import { TimeShare } from "../src/index.js";

it.each([
  [20, 1, 20],
  [20, 2, 20],
  [500, 1, 100],
])(
  "beside %i ms of other work, %i nested shares run %i ms in a turn",
  async (otherMs, count, sliceMs) => {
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
    let steps = 0;
    const work = async (): Promise<void> => {
      for (; ; now++, steps++) for (const share of shares) await share.step();
    };
    void work();
    for (let turn = 0; turn < 10; turn++) {
      await new Promise(setImmediate);
      now += otherMs;
      for (const callback of callbacks.splice(0)) callback();
    }
    expect(steps / 10).toBeGreaterThan(0.8 * sliceMs);
    expect(steps / 10).toBeLessThan(1.2 * sliceMs);
  },
);
