import { CoreError } from "@octopii/core";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { retry } from "../src/retry.js";

// Fake timers that advance by themselves keep the deadlines independent of the machine's speed.
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  vi.setTimerTickMode("nextTimerAsync");
});
afterEach(() => void vi.useRealTimers());
const options = { timeoutMs: 1_000, attemptTimeoutMs: 40 };
const unknown = new CoreError("OCTOPII_TIMEOUT", "No response.", { outcome: "unknown" });
const unavailable = new CoreError("OCTOPII_UNAVAILABLE", "No leader.");

const calls = () => vi.fn<(timeoutMs: number) => Promise<string>>();

/**
 * Creates a call that takes 5 ms and fails with each of `errors` in turn, then keeps failing with
 * the last.
 */
function failing(...errors: readonly Error[]): {
  call: (timeoutMs: number) => Promise<never>;
  given: number[];
} {
  const given: number[] = [];
  const call = async (timeoutMs: number): Promise<never> => {
    const error = errors[Math.min(given.length, errors.length - 1)];
    given.push(timeoutMs);
    await new Promise((next) => setTimeout(next, 5));
    throw error;
  };
  return { call, given };
}

describe("retry", () => {
  it("retries definite failures and doubles the attempt timeout", async () => {
    const call = calls()
      .mockRejectedValueOnce(unavailable)
      .mockRejectedValueOnce(unavailable)
      .mockResolvedValueOnce("done");
    expect(await retry(call, options)).toBe("done");
    expect(call.mock.calls.map(([timeoutMs]) => timeoutMs)).toEqual([40, 80, 160]);
  });

  it("stops at an unknown outcome by default", async () => {
    const onUnknown = vi.fn<(error: CoreError) => void>();
    const call = calls()
      .mockRejectedValueOnce(unavailable)
      .mockRejectedValueOnce(unknown)
      .mockResolvedValue("done");
    await expect(retry(call, { ...options, onUnknown })).rejects.toBe(unknown);
    expect(call).toHaveBeenCalledTimes(2);
    expect(onUnknown.mock.calls).toEqual([[unknown]]);
  });

  it("retries an idempotent call after unknown outcomes and reports each", async () => {
    const onUnknown = vi.fn<(error: CoreError) => void>();
    const call = calls()
      .mockRejectedValueOnce(unknown)
      .mockRejectedValueOnce(unavailable)
      .mockResolvedValue("done");
    expect(await retry(call, { ...options, effect: "idempotent", onUnknown })).toBe("done");
    expect(onUnknown.mock.calls).toEqual([[unknown]]);
  });

  it("retries a read after unknown outcomes without reporting them", async () => {
    const onUnknown = vi.fn<(error: CoreError) => void>();
    const call = calls().mockRejectedValueOnce(unknown).mockResolvedValue("done");
    expect(await retry(call, { ...options, effect: "none", onUnknown })).toBe("done");
    expect(onUnknown).not.toHaveBeenCalled();
  });

  it("stops at a permanent error", async () => {
    const tooLarge = new CoreError("OCTOPII_TOO_LARGE", "Too large.");
    const call = calls().mockRejectedValue(tooLarge);
    await expect(retry(call, options)).rejects.toBe(tooLarge);
    expect(call).toHaveBeenCalledTimes(1);
  });

  it("stops when the signal is aborted", async () => {
    const controller = new AbortController();
    const call = calls().mockImplementation(() => {
      controller.abort(new Error("enough"));
      return Promise.reject(unavailable);
    });
    await expect(retry(call, { ...options, signal: controller.signal })).rejects.toThrow("enough");
    expect(call).toHaveBeenCalledTimes(1);
  });
});

describe("retry at its timeout", () => {
  const short = { timeoutMs: 300, attemptTimeoutMs: 80 };

  it("throws the last error and keeps attempt timeouts within the deadline", async () => {
    const { call, given } = failing(unavailable);
    await expect(retry(call, short)).rejects.toBe(unavailable);
    expect(given.length).toBeGreaterThan(1);
    expect(given[0]).toBe(80);
    expect(Math.max(...given)).toBeLessThanOrEqual(300);
    expect(Math.min(...given)).toBeGreaterThan(0);
  });

  it("reports an unknown outcome if an earlier attempt had one", async () => {
    const { call, given } = failing(unknown, unavailable);
    const error: unknown = await retry(call, { ...short, effect: "idempotent" }).catch(
      (reason: unknown) => reason,
    );
    expect(given.length).toBeGreaterThan(1);
    expect(error).toMatchObject({
      name: "CoreError",
      code: unknown.code,
      outcome: "unknown",
      cause: unavailable,
    });
    expect((error as Error).message).toMatch(/No response\..*No leader\./);
  });

  it("throws the last error of a read unchanged", async () => {
    const { call } = failing(unknown, unavailable);
    await expect(retry(call, { ...short, effect: "none" })).rejects.toBe(unavailable);
  });
});
