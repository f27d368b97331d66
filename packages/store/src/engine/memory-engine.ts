import type { Engine, EngineReader } from "./engine.js";
import { createTree, scanTree, type Tree } from "./tree.js";

/** Creates an engine that keeps its rows in memory. Each node needs its own. */
export function memoryEngine(): Engine {
  let rows = createTree<string>();
  return {
    ...createReader(() => rows),
    put: (key, value) => void rows.set(key, pack(value)),
    delete: (key) => void rows.delete(key),
    snapshot() {
      const clone = rows.clone();
      return { ...createReader(() => clone), release: () => undefined };
    },
    async restore(batches) {
      const restored = createTree<string>();
      for await (const batch of batches)
        for (const [key, value] of batch) restored.set(key, pack(value));
      rows = restored;
    },
    close: async () => undefined,
  };
}

function createReader(getRows: () => Tree<string>): EngineReader {
  return {
    get(key) {
      const value = getRows().get(key);
      return value === undefined ? undefined : unpack(value);
    },
    *range(from, to, reverse) {
      for (const [key, value] of scanTree(getRows(), from, to, reverse)) yield [key, unpack(value)];
    },
  };
}

/**
 * Values are kept as one-byte strings. A Uint8Array costs about 200 bytes more per row, and the
 * garbage collector has to trace it.
 */
const pack = (value: Uint8Array): string =>
  Buffer.from(value.buffer, value.byteOffset, value.length).toString("latin1");

function unpack(value: string): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(value, "latin1");
  return new Uint8Array(buffer, byteOffset, length);
}
