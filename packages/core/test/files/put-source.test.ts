import type { Scheduler } from "@octopii/interfaces";
import { expect, it } from "vitest";
import { PutSource } from "../../src/protocol/put-source.ts";

const { signal } = new AbortController();
const chunkBytes = 16_384;

/** Returns a stream of four chunks, of which `maxBytes` have been read ahead. */
async function readAhead(maxBytes: number) {
  const chunks = [1, 2, 3, 4].map((value) => Buffer.alloc(chunkBytes, value));
  const content = Buffer.concat(chunks);
  const stream = ReadableStream.from(chunks)[Symbol.asyncIterator]();
  const source = new PutSource(stream, {} as Scheduler, {});
  await source.readAhead(signal, maxBytes);
  return { source, chunks, content };
}

it.each([2, 4])(
  "frees the %i chunks that it has copied, and none of the caller's",
  async (count) => {
    const { source, chunks, content } = await readAhead(count * chunkBytes);
    const parts: Uint8Array[] = [];
    const copies: Buffer[] = [];
    for await (const part of source.consume(signal)) {
      parts.push(part);
      copies.push(Buffer.from(part));
    }
    expect(Buffer.concat(copies).equals(content)).toBe(true);
    expect(parts.filter(({ length }) => length === 0)).toHaveLength(count);
    expect(Buffer.concat(chunks).equals(content)).toBe(true);
  },
);

it("keeps the whole copy that it has returned", async () => {
  const { source, content } = await readAhead(4 * chunkBytes);
  const whole = source.copyWhole();
  expect(Buffer.concat(await Array.fromAsync(source.consume(signal))).equals(content)).toBe(true);
  expect(content.equals(whole)).toBe(true);
});
