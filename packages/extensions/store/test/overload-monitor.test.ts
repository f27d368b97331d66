import { expect, it, vi } from "vitest";
import { OverloadMonitor } from "../src/node/overload-monitor.ts";

it("reports the overload of a store that has no commands or queries", () => {
  let now = 0;
  const reportOverload = vi.fn();
  const monitor = new OverloadMonitor({
    clock: { now: () => now },
    cluster: { reportOverload },
    handlers: { readTotals: () => [] },
    executor: { isWaitingForLog: false },
  } as never);
  for (now of [500, 1_000, 1_500]) monitor.check(0, 2);
  expect(reportOverload).toHaveBeenCalledWith(expect.stringContaining("calls. Send fewer calls"));
});
