import { systemClock, systemScheduler } from "@octopii/system";
import { expect, it, vi } from "vitest";
import { RetryContext } from "../../src/protocol/retry.ts";
import { RetryTimers } from "../../src/protocol/retry-timers.ts";
import { CoreError } from "../../src/types/errors.ts";

it("spreads the retries of a burst within its deadline, until a leader is found", async () => {
  const timers = new RetryTimers(systemScheduler);
  const sleep = vi.spyOn(timers, "sleep");
  const clock = { ...systemClock, now: () => 0 };
  const unavailable = new CoreError("OCTOPII_UNAVAILABLE", "No leader.", { outcome: "failed" });
  let hasLeader = false;
  const attempt = (): Promise<void> => {
    if (!hasLeader) throw unavailable;
    return Promise.resolve();
  };
  const call = () => new RetryContext(clock, timers, {}, 400).run(attempt);
  const calls = Array.from({ length: 2_000 }, call);
  hasLeader = true;
  timers.wake();
  await Promise.all(calls);
  const delays = sleep.mock.calls.map(([delayMs]) => delayMs);
  expect([delays[1_000], delays[1_424], delays[1_999]]).toEqual([1, 100, 200]);
});
