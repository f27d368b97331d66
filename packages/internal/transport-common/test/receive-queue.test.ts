import { describe, expect, it } from "vitest";
import { ReceiveQueue } from "../src/multiplexer/receive-queue.ts";

describe("ReceiveQueue", () => {
  it("copies a small slice of a record, even from a Buffer", () => {
    const queue = new ReceiveQueue(1024 * 1024);
    const record = Buffer.alloc(16 * 1024, 7);
    for (const [piece, length] of [
      [record.subarray(100, 110), 10],
      [new Uint8Array(record.buffer, record.byteOffset, 20), 20],
    ] as const) {
      queue.push(piece);
      const bytes = queue.shift();
      expect(bytes).toHaveLength(length);
      expect(bytes?.buffer.byteLength).toBe(length);
    }
  });

  it.each([1, 60, 500, 2_047, 2_048, 3_000, 8_000, 16_374])(
    "retains less than three times the data plus 1 KiB for chunks of %i bytes",
    (length) => {
      const queue = new ReceiveQueue(1024 * 1024);
      for (let i = 0; i < 100; i += 1)
        queue.push(new Uint8Array(new ArrayBuffer(16 * 1024), 10, length));
      const held = new Set<ArrayBufferLike>();
      for (let bytes = queue.shift(); bytes !== null; bytes = queue.shift()) held.add(bytes.buffer);
      const heldBytes = [...held].reduce((sum, { byteLength }) => sum + byteLength, 0);
      expect(heldBytes).toBeLessThan(100 * 3 * length + 1024);
    },
  );

  it("does not copy when that would save little memory", () => {
    const queue = new ReceiveQueue(1024 * 1024);
    for (const piece of [new Uint8Array(74).subarray(10), new Uint8Array(16 * 1024)]) {
      queue.push(piece);
      expect(queue.shift()?.buffer).toBe(piece.buffer);
    }
  });

  it("coalesces small chunks in order and never modifies a returned chunk", () => {
    const queue = new ReceiveQueue(1024 * 1024);
    const read: Uint8Array[] = [];
    const copies: Uint8Array[] = [];
    for (let i = 0; i < 100_000; i += 1) {
      queue.push(Uint8Array.of(i % 251));
      if (i % 40_000 === 39_999) queue.push(new Uint8Array(4_096).fill(255));
      if (i % 7_777 !== 0) continue;
      const bytes = queue.shift();
      if (bytes === null) continue;
      read.push(bytes);
      copies.push(bytes.slice());
    }
    for (let bytes = queue.shift(); bytes !== null; bytes = queue.shift()) read.push(bytes);
    // Later chunks must not be written into buffers that were already returned.
    for (const [at, copy] of copies.entries()) expect(read[at]).toEqual(copy);
    const all = Buffer.concat(read);
    expect(all.length).toBe(100_000 + 2 * 4_096);
    const small = all.filter((byte) => byte !== 255);
    expect(small.every((byte, i) => byte === i % 251)).toBe(true);
    expect(read.length).toBeLessThan(40);
  });
});
