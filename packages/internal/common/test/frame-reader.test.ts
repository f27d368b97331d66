import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { addLengthPrefix, concatBytes, FrameReader } from "../src/index.ts";

function read(reader: FrameReader, chunk: ArrayLike<number>): Uint8Array[] {
  const frames: Uint8Array[] = [];
  reader.push(chunk instanceof Uint8Array ? chunk : Uint8Array.from(chunk));
  while (reader.next()) frames.push(reader.frame);
  return frames;
}

describe("FrameReader", () => {
  it("returns the same frames however the stream is split", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 50 }), { maxLength: 20 }),
        fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 }),
        fc.constantFrom(0, 8, Number.POSITIVE_INFINITY),
        (frames, sizes, maxPreallocateBytes) => {
          const stream = concatBytes(frames.flatMap((frame) => addLengthPrefix([frame])));
          const reader = new FrameReader(50, { maxPreallocateBytes });
          const found: Uint8Array[] = [];
          for (let offset = 0, i = 0; offset < stream.length; i++) {
            const end = offset + (sizes[i % sizes.length] ?? 1);
            found.push(...read(reader, stream.subarray(offset, end)));
            expect(reader.invalidLength).toBeNull();
            offset = end;
          }
          expect(found).toEqual(frames);
          expect(reader.bufferedBytes).toBe(0);
        },
      ),
    );
  });

  it("frees a chunk only if it fills its buffer and was copied in full", () => {
    const size = 16 * 1024;
    const frame = Uint8Array.from({ length: 5 * size }, (_, at) => at % 251);
    const stream = concatBytes([
      ...addLengthPrefix([frame]),
      ...addLengthPrefix([frame.slice(0, 9_000)]),
    ]);
    const cut = (from: number, to?: number) => stream.slice(from * size, to && to * size);
    const [withPrefix, second, third, split, withFrame] = [
      cut(0, 1),
      cut(1, 2),
      cut(2, 3),
      cut(3, 5),
      cut(5),
    ] as const;
    const chunks = [
      withPrefix,
      second,
      third,
      split.subarray(0, size),
      split.subarray(size),
      withFrame,
    ];
    const reader = new FrameReader(frame.length);
    const found = chunks.flatMap((chunk) => read(reader, chunk));
    expect(Buffer.compare(concatBytes(found), concatBytes([frame, frame.slice(0, 9_000)]))).toBe(0);
    expect(chunks.map(({ length }) => length === 0)).toEqual([
      true,
      true,
      true,
      false,
      false,
      false,
    ]);
  });

  it("has no unframed bytes to take after a frame that ends with its chunk", () => {
    const chunk = new Uint8Array(16 * 1024);
    const reader = new FrameReader(2 * chunk.length);
    read(reader, concatBytes(addLengthPrefix([new Uint8Array(chunk.length + 1)])).subarray(0, 5));
    reader.push(chunk);
    expect([reader.next(), reader.take(1).length]).toEqual([true, 0]);
  });

  it("keeps a chunk that it may not free, or of which it has returned unframed bytes", () => {
    const [kept, taken] = [new Uint8Array(16 * 1024), new Uint8Array(16 * 1024)];
    const reader = new FrameReader(4 * kept.length);
    read(reader, addLengthPrefix([new Uint8Array(kept.length + 1)])[0] as Uint8Array);
    reader.push(kept, false);
    expect(reader.next()).toBe(false);
    reader.push(taken);
    expect(reader.next()).toBe(true);
    const rest = reader.take(taken.length);
    expect([reader.next(), kept.length, rest.length]).toEqual([false, 16_384, 16_383]);
  });

  it("reads a little-endian length and does not copy a frame within one chunk", () => {
    const chunk = Uint8Array.of(2, 0, 0, 0, 7, 8);
    const [frame] = read(new FrameReader(50), chunk);
    expect(frame).toEqual(Uint8Array.of(7, 8));
    expect(frame?.buffer).toBe(chunk.buffer);
  });

  it.each([
    [2 ** 32 - 1, [255, 255, 255, 255]],
    [1001, [0xe9, 3, 0, 0]],
    [0, [0, 0, 0, 0]],
  ])("stops at the invalid length %d without buffering", (length, prefix) => {
    const reader = new FrameReader(1000, { minFrameBytes: 1 });
    expect(read(reader, prefix)).toEqual([]);
    expect(reader).toMatchObject({ invalidLength: length, bufferedBytes: 0 });
    expect(read(reader, [1, 0, 0, 0, 7])).toEqual([]);
  });

  it("accepts a length equal to the limit", () => {
    const reader = new FrameReader(1000);
    expect(read(reader, [0xe8, 3, 0, 0])).toEqual([]);
    expect(reader).toMatchObject({ invalidLength: null, bufferedBytes: 4 });
  });

  it("applies a changed limit to the next frame of the same chunk", () => {
    const reader = new FrameReader(1);
    reader.push(Uint8Array.of(1, 0, 0, 0, 7, 2, 0, 0, 0, 8, 9));
    expect(reader.next()).toBe(true);
    reader.maxFrameBytes = 2;
    expect(reader.next()).toBe(true);
    expect(reader.frame).toEqual(Uint8Array.of(8, 9));
  });
});
