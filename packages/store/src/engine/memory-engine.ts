import { indexTablePrefix } from "../encoding/keys.js";
import { asBuffer } from "../encoding/rows.js";
import type { Engine, EngineReader } from "./engine.js";
import { createTree, scanTree, type Tree } from "./tree.js";

/**
 * A small value is a one-byte string, because a Buffer costs about 200 bytes more per row. A large
 * one is the first `length` bytes of a Buffer, which later values reuse. Discarding such buffers
 * would cause a full garbage collection for every 64 MiB written.
 */
interface Row {
  value: string | Buffer;
  length: number;
}

const maxStringBytes = 4_096;
/** Holds the small value that was borrowed last. */
const scratch = Buffer.alloc(maxStringBytes);
const maxSpareBuffers = 8;
const maxSpareBufferBytes = 1024 * 1024;

/** One large Map would block the event loop when it grows, and holds at most 2 ** 24 keys. */
const shardCount = 64;
const slotCount = 4_096;

/**
 * Maps a hash slot to its shard. The largest shard has twice the slots of the smallest, because
 * equal shards would all double their tables in the same event loop turn.
 */
const shardOfSlot = Uint8Array.from({ length: slotCount }, (_, slot) =>
  Math.floor(shardCount * Math.log2(1 + slot / slotCount)),
);

/**
 * The rows in a tree for scans and snapshots, and in a hash index for single keys. Descending the
 * tree costs a cache miss for each key that it compares.
 */
class Rows {
  readonly tree: Tree<Row> = createTree();
  readonly #shards = Array.from({ length: shardCount }, () => new Map<string, Row>());
  readonly #spare: Buffer[] = [];

  get(key: string): Row | undefined {
    return (this.#getShard(key) ?? this.tree).get(key);
  }

  /** @param isShared - Whether a snapshot may contain the old row, which then must not change. */
  set(key: string, bytes: Uint8Array, isShared: boolean): void {
    const shard = this.#getShard(key);
    const existing = isShared ? undefined : shard?.get(key);
    if (existing !== undefined) {
      this.#recycle(existing);
      existing.value = this.#copy(bytes);
      existing.length = bytes.length;
    } else {
      const row = { value: this.#copy(bytes), length: bytes.length };
      shard?.set(key, row);
      this.tree.set(key, row);
    }
  }

  delete(key: string, isShared: boolean): void {
    const shard = this.#getShard(key);
    const row = (shard ?? this.tree).get(key);
    if (row === undefined) return;
    shard?.delete(key);
    this.tree.delete(key);
    if (!isShared) this.#recycle(row);
  }

  #recycle({ value }: Row): void {
    if (typeof value === "string" || value.length > maxSpareBufferBytes) return;
    if (this.#spare.push(value) > maxSpareBuffers) this.#spare.shift();
  }

  #copy(bytes: Uint8Array): string | Buffer {
    const { length } = bytes;
    if (length <= maxStringBytes) return asBuffer(bytes).toString("latin1");
    const index = this.#spare.findLastIndex(
      (one) => length <= one.length && one.length <= 2 * length,
    );
    // The extra space lets a slightly larger value reuse the buffer.
    const buffer =
      index < 0
        ? Buffer.allocUnsafeSlow(length + (length >> 5))
        : (this.#spare.splice(index, 1)[0] as Buffer);
    buffer.set(bytes);
    return buffer;
  }

  /** The entries of secondary indexes are many and mostly scanned, so only the tree has them. */
  #getShard(key: string): Map<string, Row> | undefined {
    if (key.startsWith(indexTablePrefix)) return undefined;
    let hash = 0;
    for (let i = 0; i < key.length; i++) hash = (hash * 31 + key.charCodeAt(i)) | 0;
    return this.#shards[shardOfSlot[hash & (slotCount - 1)] as number] as Map<string, Row>;
  }
}

/** Creates an engine that keeps its rows in memory. Each node needs its own. */
export function memoryEngine(): Engine {
  let rows = new Rows();
  const snapshots = new Set<Tree<Row>>();
  return {
    get: (key, borrow) => toBytes(rows.get(key), borrow),
    peek: (key) => toBytes(rows.get(key), true),
    range: (from, to, reverse, borrow) => scan(rows.tree, from, to, reverse, borrow),
    count: (from, to, limit) =>
      rows.tree.forRange(from, to, false, (_key, _row, before) =>
        before + 1 < limit ? undefined : { break: limit },
      ),
    put: (key, value) => rows.set(key, value, snapshots.size > 0),
    delete: (key) => rows.delete(key, snapshots.size > 0),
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
  borrow?: boolean,
): ReturnType<EngineReader["range"]> {
  for (const [key, row] of scanTree(tree, from, to, reverse))
    yield [key, toBytes(row, borrow) as Uint8Array];
}

function toBytes(row: Row | undefined, borrow?: boolean): Uint8Array | undefined {
  if (row === undefined) return undefined;
  const { value, length } = row;
  if (borrow) {
    if (typeof value === "string") scratch.write(value, "latin1");
    const { buffer, byteOffset } = typeof value === "string" ? scratch : value;
    return new Uint8Array(buffer, byteOffset, length);
  }
  const copy =
    typeof value === "string"
      ? Buffer.from(value, "latin1")
      : Buffer.from(value.subarray(0, length));
  return new Uint8Array(copy.buffer, copy.byteOffset, length);
}
