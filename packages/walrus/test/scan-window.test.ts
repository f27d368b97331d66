import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ScanWindow, windowBytes } from "../src/recovery/scan-window.ts";
import { memoryFile } from "./support/memory-file.ts";

/** Each four-byte word holds its own index. */
const bytes = new Uint8Array(
  Uint32Array.from({ length: (3.5 * windowBytes) / 4 }, (_, at) => at).buffer,
);

test("shows the same bytes with and without read-ahead, after any seek", async () => {
  const step = fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({ back: fc.constantFrom(0, 1, 24, 47, 65_560, 200_000, windowBytes) }),
    },
    { weight: 1, arbitrary: fc.record({ to: fc.nat(bytes.length) }) },
  );
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 1, maxLength: 12 }),
      fc.constantFrom(0, 1, 5, windowBytes),
      async (steps, cut) => {
        const size = bytes.length - cut;
        const file = memoryFile(bytes.subarray(0, size));
        const window = new ScanWindow(
          file,
          size,
          new Uint8Array(windowBytes),
          null,
          new Uint8Array(windowBytes),
        );
        let end = 0;
        for (const move of steps) {
          const offset = Math.min(size, "to" in move ? move.to : Math.max(0, end - move.back));
          const got = await window.load(offset);
          expect(got).toBe(window.bytes.length);
          expect(got).toBeGreaterThan(offset < size ? 0 : -1);
          expect(Buffer.compare(window.bytes, bytes.subarray(offset, offset + got))).toBe(0);
          expect(window.has(offset, got)).toBe(true);
          expect(window.has(offset, got + 1)).toBe(false);
          expect(window.at(offset)).toBe(0);
          end = offset + got;
        }
        await window.settled();
      },
    ),
    { numRuns: 60 },
  );
});

test("reports a failed read-ahead only when those bytes are loaded", async () => {
  const file = memoryFile(bytes);
  let reads = 0;
  const failing = {
    ...file,
    read: (buffer: Uint8Array, position: number) =>
      ++reads === 2 ? Promise.reject(new Error("EIO")) : file.read(buffer, position),
  };
  const window = new ScanWindow(
    failing,
    bytes.length,
    new Uint8Array(windowBytes),
    null,
    new Uint8Array(windowBytes),
  );
  expect(await window.load(0)).toBe(windowBytes);
  await window.settled();
  await expect(window.load(windowBytes)).rejects.toThrow("EIO");
  const unused = new ScanWindow(
    failing,
    bytes.length,
    new Uint8Array(windowBytes),
    null,
    new Uint8Array(windowBytes),
  );
  reads = 0;
  await unused.load(0);
  expect(await unused.load(8)).toBeGreaterThan(0);
  expect(unused.bytes[0]).toBe(bytes[8]);
});
