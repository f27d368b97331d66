import { createManualTime } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { throttle } from "../../src/node/snapshots/snapshot-context.ts";

async function* once(chunk: Uint8Array): AsyncGenerator<Uint8Array, void, void> {
  yield chunk;
}

/** Throttles one chunk and returns the time and size of each piece. */
async function collectPieces(
  bytesPerSecond: number,
  chunkBytes: number,
  ms: number,
): Promise<{ at: number; bytes: number }[]> {
  const time = createManualTime();
  const { signal } = new AbortController();
  const seen: { at: number; bytes: number }[] = [];
  const source = once(Uint8Array.from({ length: chunkBytes }, (_, i) => i));
  const reading = (async () => {
    let expected = 0;
    for await (const piece of throttle(source, bytesPerSecond, time, signal)) {
      for (const byte of piece) expect(byte).toBe(expected++ % 256);
      seen.push({ at: time.clock.now(), bytes: piece.length });
    }
  })();
  for (let passed = 0; passed < ms; passed++) {
    for (let i = 0; i < 10; i++) await Promise.resolve();
    time.advance(1);
  }
  await reading;
  return seen;
}

describe("throttle", () => {
  // Otherwise a chunk that takes longer than the stall timeout would be aborted and resent
  // indefinitely.
  it("emits pieces steadily, however large the chunk and low the rate", async () => {
    const seen = await collectPieces(1_000, 5_000, 5_100);
    expect(seen.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(5_000);
    let before = 0;
    for (const { at } of seen) {
      expect(at - before).toBeLessThanOrEqual(101);
      before = at;
    }
    expect(before).toBeGreaterThan(4_800);
  });

  it("does not split a chunk that can pass immediately", async () => {
    expect(await collectPieces(0, 5_000, 1)).toEqual([{ at: 0, bytes: 5_000 }]);
    expect(await collectPieces(1_000_000, 5_000, 10)).toMatchObject([{ bytes: 5_000 }]);
  });
});
