import { expect, it, onTestFinished, vi } from "vitest";
import { systemScheduler } from "../src/scheduler.js";

it("runs an overdue timer without the negative delay that Node.js warns about", async () => {
  const setTimeoutSpy = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => setTimeoutSpy.mockRestore());
  await new Promise<void>((resolve) => systemScheduler.setTimer(-2_000, resolve));
  expect(setTimeoutSpy).toHaveBeenNthCalledWith(1, expect.any(Function), 0);
});
