import { CoreError } from "@octopii/core";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type Limits, runChange, runQuery, runRead } from "../src/client/requests.ts";

// Fake timers that advance by themselves keep the deadlines independent of the machine's speed.
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  vi.setTimerTickMode("nextTimerAsync");
});
afterEach(() => void vi.useRealTimers());
const lost = new CoreError("OCTOPII_UNAVAILABLE", "No response.", { outcome: "unknown" });
const unavailable = new CoreError("OCTOPII_UNAVAILABLE", "No leader.");
const denied = new CoreError("OCTOPII_PERMISSION_DENIED", "Denied.");
const change = { what: "node 3 was removed", check: "octopii members", timeoutMs: 1_000 };

const calls = () => vi.fn<(limits: Limits) => Promise<string>>();

describe("runRead", () => {
  it("retries, and doubles the attempt timeout when it expires", async () => {
    const timeOut = async ({ timeoutMs }: Limits): Promise<never> => {
      await new Promise((next) => setTimeout(next, timeoutMs));
      throw new CoreError("OCTOPII_TIMEOUT", "No response.", { outcome: "unknown" });
    };
    const call = calls().mockRejectedValueOnce(lost).mockImplementationOnce(timeOut);
    expect(await runRead(call.mockResolvedValue("done"))).toBe("done");
    expect(call.mock.calls.map(([limits]) => limits.timeoutMs)).toEqual([1_000, 1_000, 2_000]);
  });

  it("stops at a permanent error", async () => {
    const call = calls().mockRejectedValueOnce(unavailable).mockRejectedValue(denied);
    await expect(runRead(call)).rejects.toBe(denied);
    expect(call).toHaveBeenCalledTimes(2);
  });

  it("reports the last error and keeps attempt timeouts within the deadline", async () => {
    const call = calls().mockRejectedValue(unavailable);
    const startedAt = performance.now();
    await expect(runRead(call, { timeoutMs: 300 })).rejects.toMatchObject({ cause: unavailable });
    expect(performance.now() - startedAt).toBeLessThanOrEqual(300);
    expect(call.mock.calls.length).toBeGreaterThan(2);
    for (const [{ timeoutMs }] of call.mock.calls) expect(timeoutMs).toBeLessThanOrEqual(300);
  });
});

describe("a call that its client retries", () => {
  it("is made only once", async () => {
    const call = calls().mockRejectedValue(unavailable);
    await expect(runQuery(call, {})).rejects.toMatchObject({ cause: unavailable });
    await expect(runChange(call, change)).rejects.toThrow("nothing was changed");
    expect(call).toHaveBeenCalledTimes(2);
  });

  it("reports an unknown outcome", async () => {
    await expect(runChange(calls().mockRejectedValue(lost), change)).rejects.toMatchObject({
      outcome: "unknown",
      message: expect.stringContaining("It is unknown whether node 3 was removed"),
    });
  });

  it("is resumed after lost responses", async () => {
    const resume = calls().mockRejectedValueOnce(lost).mockResolvedValue("done");
    expect(await runChange(calls().mockRejectedValue(lost), { ...change, resume })).toBe("done");
  });

  it.each([unavailable, denied])("stays unknown if resuming fails with $code", async (error) => {
    const resume = calls().mockRejectedValue(error);
    await expect(
      runChange(calls().mockRejectedValue(lost), { ...change, resume }),
    ).rejects.toMatchObject({ outcome: "unknown" });
  });
});
