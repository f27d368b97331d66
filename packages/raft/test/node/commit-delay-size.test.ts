import type { Clock, Scheduler } from "@octopii/interfaces";
import { expect, it } from "vitest";
import { CommitDelay } from "../../src/node/commit-delay.ts";

it("holds the commit index after small proposals, but not after a large one", () => {
  const clock = { now: () => 0 } as Clock;
  const scheduler = { setTimer: () => ({ cancel: () => undefined }) } as unknown as Scheduler;
  const delay = new CommitDelay({ clock, scheduler }, () => undefined);
  const isHeldAfter = (...sizes: number[]): boolean => {
    const proposals = sizes.map((size) => new Uint8Array(size));
    delay.recordStep(proposals, false);
    delay.recordStep(undefined, true);
    return delay.isHolding;
  };
  for (let i = 0; i < 4; i++) isHeldAfter(1_500);
  expect(isHeldAfter(1_500)).toBe(true);
  expect(isHeldAfter(5_000, 5_000)).toBe(false);
});
