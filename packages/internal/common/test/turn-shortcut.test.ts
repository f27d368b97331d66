import { expect, it } from "vitest";
import { TurnShortcut } from "../src/index.ts";

/** Starts work that requests itself again. Returns a function that counts its runs in each turn. */
function startLoop(workMs = 0) {
  let now = 0;
  let runs = 0;
  const callbacks: (() => void)[] = [];
  const clock = { now: () => now, wallTime: () => now };
  const scheduler = {
    nextTurn: (callback: () => void) => void callbacks.push(callback),
    setTimer: () => expect.fail("No timer is needed."),
  };
  const shortcut = new TurnShortcut({ clock, scheduler }, () => {
    now += workMs;
    if (++runs < 1_000) shortcut.request();
  });
  now += 1_000;
  return async (turnMs: number): Promise<number[]> => {
    const counts: number[] = [];
    for (let i = 0; i < 6; i++) {
      runs = 0;
      shortcut.request();
      await new Promise(setImmediate);
      counts.push(runs);
      now += turnMs;
      for (const callback of callbacks.splice(0)) callback();
    }
    return counts;
  };
}

it("runs nothing early while turns are short", async () => {
  expect(await startLoop()(3)).toEqual([0, 0, 0, 0, 0, 0]);
});

it.each([
  { turnMs: 10, workMs: 0, runs: 5 },
  { turnMs: 500, workMs: 0, runs: 20 },
  { turnMs: 500, workMs: 10, runs: 2 },
])("ends a loop after $runs runs of $workMs ms", async ({ turnMs, workMs, runs }) => {
  const counts = await startLoop(workMs)(turnMs);
  expect(Math.max(...counts)).toBe(runs);
  expect(counts.slice(-2)).toEqual([runs, runs]);
});

it("stops when the turns become short again", async () => {
  const count = startLoop();
  await count(40);
  expect(await count(1)).toEqual([20, 0, 0, 0, 0, 0]);
});
