import { afterEach, expect, it, vi } from "vitest";
import { HandshakeQueue, type QueuedSocket } from "../src/index.js";

afterEach(() => vi.useRealTimers());

it("runs the shortest handshake first, and pauses for as long as a slow one took", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  let nowMs = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const queue = new HandshakeQueue();
  const order: number[] = [];
  for (const [bytesRead, costMs] of [
    [16_000, 120],
    [15_000, 120],
    [1_500, 1],
  ] as const) {
    const advance = (): void => {
      order.push(bytesRead);
      nowMs += costMs;
    };
    queue.add({ tcp: { bytesRead }, advance } as QueuedSocket);
  }
  await new Promise(setImmediate);
  expect(order).toEqual([1_500, 15_000]);
  vi.advanceTimersByTime(120);
  expect(order).toEqual([1_500, 15_000]);
  vi.advanceTimersByTime(1);
  expect(order).toEqual([1_500, 15_000, 16_000]);
  clock.mockRestore();
});

it("finishes a handshake while shorter ones keep arriving", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  let nowMs = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const queue = new HandshakeQueue();
  const add = (bytesRead: number, advance: () => void): void =>
    queue.add({ tcp: { bytesRead }, advance } as QueuedSocket);
  let finishedAtMs = Number.POSITIVE_INFINITY;
  const flood = (): void => {
    if (++nowMs < 200) add(300, flood);
  };
  for (let i = 0; i < 20; i++) add(300, flood);
  add(1_500, () => {
    finishedAtMs = nowMs;
  });
  while (finishedAtMs === Number.POSITIVE_INFINITY) {
    await new Promise(setImmediate);
    vi.advanceTimersByTime(10);
  }
  expect(finishedAtMs).toBeLessThan(50);
  clock.mockRestore();
});
