import type { Socket } from "node:net";
import { afterEach, expect, it, vi } from "vitest";
import { HandshakeQueue, type QueuedSocket } from "../../src/adapters/handshake-queue.js";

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
    queue.add({ tcp: { bytesRead } as Socket, advance } as QueuedSocket);
  }
  await new Promise(setImmediate);
  expect(order).toEqual([1_500, 15_000]);
  vi.advanceTimersByTime(120);
  expect(order).toEqual([1_500, 15_000]);
  vi.advanceTimersByTime(1);
  expect(order).toEqual([1_500, 15_000, 16_000]);
  clock.mockRestore();
});
