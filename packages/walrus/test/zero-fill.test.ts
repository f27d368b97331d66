import type { File } from "@octopii/interfaces";
import { expect, test } from "vitest";
import { ZeroFill } from "../src/write/zero-fill.js";
import { memoryFile } from "./support/memory-file.js";

const kib = 1024;

/** A file whose syncs end when they are told to. */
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
      // What follows is a few steps of promises, and nothing else.
      for (let step = 0; step < 10; step++) await Promise.resolve();
    },
  };
}

test("a file is filled piece by piece, so that appends hardly wait for a sync of zeros, and no further once somebody waits for it", async () => {
  const { file, written, synced } = slowFile();
  const fill = new ZeroFill(1024 * kib, 4096 * kib, file);
  fill.keepAheadOf(0);
  await synced();
  expect(written).toEqual(["256 to 384"]);
  expect([fill.isInTheWayOf(256 * kib), fill.isInTheWayOf(256 * kib + 1)]).toEqual([false, true]);
  await synced();
  expect(written).toEqual(["256 to 384", "384 to 512"]);
  expect([fill.isInTheWayOf(384 * kib), fill.isInTheWayOf(384 * kib + 1)]).toEqual([false, true]);
  const settled = fill.settled();
  await synced();
  await settled;
  expect(written).toHaveLength(2);
  expect(fill.isInTheWayOf(4096 * kib)).toBe(false);
  expect(fill.end).toBe(512 * kib);
  fill.keepAheadOf(300 * kib);
  await synced();
  expect(written.at(-1)).toBe("512 to 640");
});

test("fills at whole offsets, whatever it is to fill at a time", async () => {
  for (const aheadBytes of [1, 3, 1_000_001]) {
    const positions: number[] = [];
    const file: File = {
      ...memoryFile(new Uint8Array(0)),
      write: async (_, position) => void positions.push(position),
      sync: async () => undefined,
    };
    const fill = new ZeroFill(aheadBytes, 4096 * kib, file);
    fill.keepAheadOf(1_001);
    await fill.settled();
    expect(positions.length).toBeGreaterThan(0);
    expect(positions.filter((position) => !Number.isInteger(position))).toEqual([]);
  }
});
