import { expect, it, onTestFinished, vi } from "vitest";
import { systemScheduler } from "../src/scheduler.ts";

it("runs an overdue timer without the negative delay that Node.js warns about", async () => {
  const setTimeoutSpy = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => setTimeoutSpy.mockRestore());
  await new Promise<void>((resolve) => systemScheduler.setTimer(-2_000, resolve));
  expect(setTimeoutSpy).toHaveBeenNthCalledWith(1, expect.any(Function), 0);
});

it("waits for a delay above the limit of setTimeout(), and can cancel it late", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const delayMs = 60 * 24 * 3_600_000;
  const fired: string[] = [];
  systemScheduler.setTimer(delayMs, () => fired.push("kept"));
  const cancelled = systemScheduler.setTimer(delayMs, () => fired.push("cancelled"));
  vi.advanceTimersByTime(delayMs - 1);
  expect(fired).toEqual([]);
  cancelled.cancel();
  vi.advanceTimersByTime(1);
  expect(fired).toEqual(["kept"]);
});
