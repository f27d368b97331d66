import { afterEach, expect, it, vi } from "vitest";
import { HandshakeQueue, type QueuedSocket } from "../src/index.ts";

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

it("finishes a handshake while older ones trickle bytes", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  let nowMs = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const queue = new HandshakeQueue();
  for (let count = 0; count < 20; count++) {
    const advance = (): void => void (++nowMs < 1_000 && queue.add(socket));
    const socket = { tcp: { bytesRead: 10 }, advance } as QueuedSocket;
    queue.add(socket);
  }
  const advance = vi.fn();
  queue.add({ tcp: { bytesRead: 1_500 }, advance: () => void advance() } as QueuedSocket);
  while (advance.mock.calls.length === 0) {
    await new Promise(setImmediate);
    vi.advanceTimersByTime(10);
  }
  expect(nowMs).toBeLessThan(500);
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

it("finishes the first handshakes of a burst before it has started the last", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  let nowMs = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const queue = new HandshakeQueue();
  let finished = 0;
  for (let count = 0; count < 100; count++) {
    const tcp = { bytesRead: 300 };
    const advance = (): void => {
      nowMs += 2;
      if (tcp.bytesRead > 300) return void finished++;
      tcp.bytesRead = 1_500;
      queue.add(socket);
    };
    const socket = { tcp, advance } as QueuedSocket;
    queue.add(socket);
  }
  // The clients time out after as long as their first messages alone would take.
  while (nowMs < 200) {
    await new Promise(setImmediate);
    vi.advanceTimersByTime(10);
  }
  expect(finished).toBeGreaterThanOrEqual(40);
  clock.mockRestore();
});
