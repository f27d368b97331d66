import { mock } from "node:test";
import { describe, expect, it, onTestFinished, vi } from "vitest";

const fakes: Record<string, () => void> = {
  vitest() {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
  },
  "node:test"() {
    mock.timers.enable();
    onTestFinished(() => mock.timers.reset());
  },
};

describe.each(Object.entries(fakes))("under the fake timers of %s", (_name, enable) => {
  it.each(["before", "after"])("runs the next turn if enabled %s the import", async (order) => {
    vi.resetModules();
    if (order === "before") enable();
    const { systemScheduler } = await import("../src/scheduler.ts");
    if (order === "after") enable();
    const turn = new Promise((resolve) => systemScheduler.nextTurn(() => resolve("ran")));
    expect(await turn).toBe("ran");
  });
});

it("runs the next turn in an environment without a global setImmediate", async () => {
  vi.resetModules();
  vi.stubGlobal("setImmediate", undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const { systemScheduler } = await import("../src/scheduler.ts");
  const turn = new Promise((resolve) => systemScheduler.nextTurn(() => resolve("ran")));
  expect(await turn).toBe("ran");
});
