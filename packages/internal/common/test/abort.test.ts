import { getEventListeners } from "node:events";
import { describe, expect, it, vi } from "vitest";
import { onAbort, Semaphore, toAbortError } from "../src/index.ts";

describe("onAbort", () => {
  it("shares one event listener and removes it with the last callback", () => {
    const { signal } = new AbortController();
    const subscriptions = Array.from({ length: 20 }, () => onAbort(signal, () => undefined));
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    for (const unsubscribe of subscriptions) unsubscribe();
    expect(getEventListeners(signal, "abort")).toHaveLength(0);
  });

  it("passes the reason and skips a callback that an earlier one removed", () => {
    const controller = new AbortController();
    const [removed, kept] = [vi.fn(), vi.fn()];
    onAbort(controller.signal, () => unsubscribe());
    const unsubscribe = onAbort(controller.signal, removed);
    onAbort(controller.signal, kept);
    controller.abort("stop");
    expect(removed).not.toHaveBeenCalled();
    expect(kept.mock.calls).toEqual([["stop"]]);
  });
});

describe("Semaphore", () => {
  it("grants permits in request order and skips an aborted waiter", async () => {
    const semaphore = new Semaphore(1);
    const { signal } = new AbortController();
    const cancelled = new AbortController();
    await semaphore.acquire(signal);
    const aborted = semaphore.acquire(cancelled.signal);
    const first = semaphore.acquire(signal);
    const second = semaphore.acquire(signal);
    cancelled.abort("stop");
    await expect(aborted).rejects.toBe("stop");
    semaphore.release();
    await first;
    expect(semaphore).toMatchObject({ active: 1, waiting: 1 });
    semaphore.release();
    await second;
    semaphore.release();
    expect(semaphore).toMatchObject({ active: 0, waiting: 0 });
    await expect(semaphore.acquire(cancelled.signal)).rejects.toBe("stop");
  });
});

describe("toAbortError", () => {
  it.each([AbortSignal.abort().reason, new Error("Stop."), "stop", null])("keeps %s", (reason) => {
    expect(toAbortError(reason)).toBe(reason);
  });

  it.each([{ outcome: "failed" }, { outcome: "unknown" }])("wraps %o", (cause) => {
    expect(toAbortError(cause)).toMatchObject({ name: "AbortError", cause });
  });
});
