import { expect, test } from "vitest";
import { ByteWriter } from "../../src/wire/byte-writer.ts";

test("keeps a frame intact while others are written, with copied or referenced parts", () => {
  let filling = 0;
  const frames = [
    [10],
    [10_000, 10_000, 5],
    [7, 20_000, 9],
    [10_000, 10_000, 20_000, 3],
    // More copied parts than the shared buffer holds.
    new Array<number>(2_500).fill(1_000),
    [100],
  ].map((lengths) => {
    const parts = lengths.map((length) => new Uint8Array(length).fill(++filling));
    const writer = new ByteWriter();
    for (const part of parts) writer.bytes(part);
    return { parts, chunks: writer.finish() };
  });
  for (const { parts, chunks } of frames)
    expect(Buffer.concat(chunks).equals(Buffer.concat(parts))).toBe(true);
});
