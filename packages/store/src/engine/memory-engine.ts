import { asBuffer } from "../encoding/rows.js";
import type { Engine, EngineReader } from "./engine.js";
import { createTree, scanTree, type Tree } from "./tree.js";

/**
 * A small value is kept as a one-byte string. A Uint8Array costs about 200 bytes more per row, and
 * the garbage collector has to trace it.
 */
interface Row {
  value: string | Uint8Array;
}

/** Larger values stay outside the heap, and are read without a copy. */
const maxStringBytes = 4096;

/** One large Map would block the event loop when it grows, and holds at most 2 ** 24 keys. */
const shardCount = 64;

/**
 * The rows in a tree for scans and snapshots, and in a hash index for single keys. Descending the
 * tree costs a cache miss for each key that it compares.
 */
class Rows {
  readonly tree: Tree<Row> = createTree();
  readonly #shards = Array.from({ length: shardCount }, () => new Map<string, Row>());

  get(key: string): Row | undefined {
    return this.#getShard(key).get(key);
  }

  /**
   * @param isShared - Whether a snapshot may contain the existing row, which then must not change.
   */
  set(key: string, bytes: Uint8Array, isShared: boolean): void {
    const value =
      bytes.length > maxStringBytes ? new Uint8Array(bytes) : asBuffer(bytes).toString("latin1");
    const shard = this.#getShard(key);
    const existing = isShared ? undefined : shard.get(key);
    if (existing !== undefined) existing.value = value;
    else {
      const row = { value };
      shard.set(key, row);
      this.tree.set(key, row);
    }
  }

  delete(key: string): void {
    if (this.#getShard(key).delete(key)) this.tree.delete(key);
  }

  #getShard(key: string): Map<string, Row> {
    let hash = 0;
    for (let i = 0; i < key.length; i++) hash = (hash * 31 + key.charCodeAt(i)) | 0;
    return this.#shards[hash & (shardCount - 1)] as Map<string, Row>;
  }
}

/** Creates an engine that keeps its rows in memory. Each node needs its own. */
export function memoryEngine(): Engine {
  let rows = new Rows();
  const snapshots = new Set<Tree<Row>>();
  return {
    get: (key) => toBytes(rows.get(key)),
    range: (from, to, reverse) => scan(rows.tree, from, to, reverse),
    put: (key, value) => rows.set(key, value, snapshots.size > 0),
    delete: (key) => rows.delete(key),
    snapshot() {
      const clone = rows.tree.clone();
      snapshots.add(clone);
      return {
        get: (key) => toBytes(clone.get(key)),
        range: (from, to, reverse) => scan(clone, from, to, reverse),
        release: () => void snapshots.delete(clone),
      };
    },
    async restore(batches) {
      const restored = new Rows();
      for await (const batch of batches)
        for (const [key, value] of batch) restored.set(key, value, false);
      rows = restored;
    },
    close: async () => undefined,
  };
}

function* scan(
  tree: Tree<Row>,
  from: string,
  to: string,
  reverse: boolean,
): ReturnType<EngineReader["range"]> {
  for (const [key, row] of scanTree(tree, from, to, reverse))
    yield [key, toBytes(row) as Uint8Array];
}

function toBytes(row: Row | undefined): Uint8Array | undefined {
  if (typeof row?.value !== "string") return row?.value;
  const { buffer, byteOffset, length } = Buffer.from(row.value, "latin1");
  return new Uint8Array(buffer, byteOffset, length);
}
