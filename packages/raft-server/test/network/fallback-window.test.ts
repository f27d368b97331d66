import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { FallbackWindow } from "../../src/network/peers/fallback-window.ts";

function start() {
  const time = createManualTime();
  let settle = (_isConfirmed: boolean): void => undefined;
  let sentKibibytes = 0;
  let coveredKibibytes = 0;
  let confirmedKibibytes = 0;
  const window = new FallbackWindow(time.clock, {
    confirm: () =>
      new Promise<void>((resolve, reject) => {
        coveredKibibytes = sentKibibytes;
        settle = (isConfirmed) => (isConfirmed ? resolve() : reject(new Error("closed")));
      }),
    onRoom: () => undefined,
  });
  /** Sends while there is room, and ends a confirmation. Returns the KiB that were in flight. */
  const runRound = async (
    delayMs: number,
    { maxKibibytes = Infinity, isConfirmed = true } = {},
  ) => {
    for (let count = 0; count < maxKibibytes && !window.isFull; count++) {
      sentKibibytes += 1;
      window.recordSent(1_024);
    }
    const inFlight = sentKibibytes - confirmedKibibytes;
    time.advance(delayMs);
    confirmedKibibytes = coveredKibibytes;
    settle(isConfirmed);
    await Promise.resolve();
    return inFlight;
  };
  const runRounds = async (count: number, delayMs: number): Promise<number[]> => {
    const sizes: number[] = [];
    while (sizes.length < count) sizes.push(await runRound(delayMs));
    return sizes;
  };
  return { time, window, runRound, runRounds };
}

it.each([1, 600])("doubles from 64 KiB to 8 MiB with round trips of %i ms", async (delayMs) => {
  const sizes = await start().runRounds(9, delayMs);
  expect(sizes).toEqual([64, 128, 256, 512, 1_024, 2_048, 4_096, 8_192, 8_192]);
});

it("halves down to 64 KiB while confirmations wait in a queue", async () => {
  const { runRounds } = start();
  await runRounds(3, 10);
  expect(await runRounds(5, 111)).toEqual([512, 256, 128, 64, 64]);
});

it("does not grow while the traffic fits", async () => {
  const { runRound } = start();
  for (let round = 0; round < 5; round++) await runRound(1, { maxKibibytes: 32 });
  expect(await runRound(1)).toBe(64);
});

it("starts again after a pause", async () => {
  const { time, runRound, runRounds } = start();
  await runRounds(2, 1);
  time.advance(5_001);
  expect(await runRound(1)).toBeLessThan(128);
});

it("has room after a failed confirmation", async () => {
  const { window, runRound } = start();
  await runRound(1, { isConfirmed: false });
  expect(window.isFull).toBe(false);
});
