import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { SendQueue } from "../src/send-queue.ts";

describe("SendQueue", () => {
  const piece = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 20 }),
    fc.uint8Array({ minLength: 4_000, maxLength: 6_000 }),
  );

  it("returns every byte once and in order, however much is consumed", async () => {
    await fc.assert(
      fc.property(
        fc.array(piece, { maxLength: 30 }),
        fc.array(fc.double({ min: 0, max: 1, noNaN: true }), { minLength: 1 }),
        (pieces, shares) => {
          const queue = new SendQueue();
          const scratch = new Uint8Array(5_000);
          const sent: number[] = [];
          let step = 0;
          const sendSome = () => {
            const bytes = queue.peek(scratch);
            const taken = Math.ceil(bytes.length * (shares[step++ % shares.length] ?? 1));
            sent.push(...bytes.subarray(0, taken));
            queue.consume(taken);
          };
          for (const each of pieces) {
            queue.push(each);
            sendSome();
          }
          for (let left = 10_000; queue.bytes > 0 && left > 0; left -= 1) {
            const bytes = queue.peek(scratch);
            expect(bytes.length).toBeGreaterThan(0);
            sent.push(...bytes);
            queue.consume(bytes.length);
          }
          expect(Buffer.compare(Buffer.from(sent), Buffer.concat(pieces))).toBe(0);
        },
      ),
      { numRuns: 50 },
    );
  });

  it("coalesces small chunks and returns large ones without copying", () => {
    const queue = new SendQueue();
    const scratch = new Uint8Array(64);
    queue.push(Uint8Array.of(1, 2));
    queue.push(Uint8Array.of(3));
    expect([...queue.peek(scratch)]).toEqual([1, 2, 3]);
    queue.consume(1);
    expect([...queue.peek(scratch)]).toEqual([2, 3]);
    queue.clear();
    const large = new Uint8Array(5_000);
    queue.push(large);
    queue.push(Uint8Array.of(1));
    expect(queue.peek(new Uint8Array(8_000))).toBe(large);
  });

  it("drops consumed chunks", () => {
    const queue = new SendQueue();
    for (let i = 0; i < 10_000; i += 1) {
      queue.push(Uint8Array.of(i & 255, 0));
      if (i > 2) queue.consume(2);
    }
    expect(queue.bytes).toBe(6);
    expect([...queue.peek(new Uint8Array(9))]).toEqual([
      9_997 & 255,
      0,
      9_998 & 255,
      0,
      9_999 & 255,
      0,
    ]);
  });
});
