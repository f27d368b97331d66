import type { File } from "@octopii/interfaces";
import { expect, test } from "vitest";
import { Preallocator } from "../src/write/preallocator.ts";
import { memoryFile } from "./support/memory-file.ts";

const kib = 1024;

/** A file whose fsyncs complete only when the test calls `synced()`. */
function slowFile(): { readonly file: File; readonly written: string[]; synced(): Promise<void> } {
  const written: string[] = [];
  let finish = (): void => undefined;
  const file: File = {
    ...memoryFile(new Uint8Array(0)),
    write: async (buffers, position) => {
      const bytes = buffers.reduce((sum, { length }) => sum + length, 0);
      written.push(`${position / kib} to ${(position + bytes) / kib}`);
    },
    sync: () =>
      new Promise((resolve) => {
        finish = resolve;
      }),
  };
  return {
    file,
    written,
    async synced() {
      finish();
      // Only a few microtasks follow.
      for (let step = 0; step < 10; step++) await Promise.resolve();
    },
  };
}

test("fills in pieces and stops early when a caller waits", async () => {
  const { file, written, synced } = slowFile();
  const fill = new Preallocator(1024 * kib, 4096 * kib, file);
  fill.keepAheadOf(0, 256 * kib);
  await synced();
  expect(written).toEqual(["256 to 384"]);
  expect([fill.overlaps(256 * kib), fill.overlaps(256 * kib + 1)]).toEqual([false, true]);
  await synced();
  expect(written).toEqual(["256 to 384", "384 to 512"]);
  expect([fill.overlaps(384 * kib), fill.overlaps(384 * kib + 1)]).toEqual([false, true]);
  const settled = fill.settled();
  await synced();
  await settled;
  expect(written).toHaveLength(2);
  expect(fill.overlaps(4096 * kib)).toBe(false);
  expect(fill.end).toBe(512 * kib);
  fill.keepAheadOf(300 * kib, kib);
  await synced();
  expect(written.at(-1)).toBe("512 to 640");
});

test("leaves only one block unfilled after a short frame", () => {
  const { file, written } = slowFile();
  new Preallocator(1024 * kib, 4096 * kib, file).keepAheadOf(kib, 300);
  expect(written).toEqual(["5 to 133"]);
});

test("writes at integer offsets for any preallocation size", async () => {
  for (const aheadBytes of [1, 3, 1_000_001]) {
    const positions: number[] = [];
    const file: File = {
      ...memoryFile(new Uint8Array(0)),
      write: async (_, position) => void positions.push(position),
      sync: async () => undefined,
    };
    const fill = new Preallocator(aheadBytes, 4096 * kib, file);
    fill.keepAheadOf(1_001, 100);
    await fill.settled();
    expect(positions.length).toBeGreaterThan(0);
    expect(positions.filter((position) => !Number.isInteger(position))).toEqual([]);
  }
});
