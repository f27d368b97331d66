import { createFastHashBytes, hashBytes } from "@octopii/common";
import { expect, it, vi } from "vitest";
import loadXxhash from "xxhash-wasm";

const bytes = Uint8Array.from({ length: 200_000 }, (_, at) => (at * at) >> 3);

it("computes the same hashes in WebAssembly, without growing its memory", async () => {
  const h32Raw = vi.fn((await loadXxhash()).h32Raw);
  const loaded = Promise.resolve({ h32Raw });
  const hashFast = createFastHashBytes(() => loaded);
  expect(hashFast(1, bytes)).toBe(hashBytes(1, bytes));
  expect(h32Raw).not.toHaveBeenCalled();
  await loaded;
  const short = Array.from({ length: 200 }, (_, length) => length);
  for (const length of [...short, 65_535, 65_536, 65_537, 65_600, 65_700, 199_999]) {
    const input = bytes.subarray(1, 1 + length);
    for (const seed of [0, -1, 2 ** 31 - 1, -(2 ** 31)])
      expect(hashFast(seed, input)).toBe(hashBytes(seed, input));
  }
  expect(Math.max(...h32Raw.mock.calls.map(([input]) => input.length))).toBe(65_536);
});

it("keeps hashing in JavaScript if WebAssembly fails to load", async () => {
  const load = vi.fn(() => Promise.reject(new Error("WebAssembly is not defined")));
  const hashFast = createFastHashBytes(load);
  hashFast(1, bytes);
  await Promise.resolve();
  expect(hashFast(1, bytes)).toBe(hashBytes(1, bytes));
  expect(load).toHaveBeenCalledOnce();
});
