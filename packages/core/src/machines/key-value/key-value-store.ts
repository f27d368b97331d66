import { ChunkReader, concatBytes, hashBytes, hashText, readU32, writeU32 } from "@octopii/common";
// The package's main entry has only a CommonJS default export, which loaders treat differently.
import { BTreeEx } from "sorted-btree/extended/index.js";
import { boundedQueries } from "../../types/bounded-queries.ts";
import {
  type ApplyContext,
  Rejection,
  type Restorable,
  type SnapshotView,
} from "../../types/state-machine.ts";
import {
  decodeKeyValueRequest,
  encodeFound,
  encodeKeyPage,
  type KeysRequest,
  type KeyValueRequest,
  keyValueStoreName,
} from "./key-value-codec.ts";

const snapshotVersion = 1;
const lengthsBytes = 8;
const encoder = new TextEncoder();
/** The target size of a snapshot chunk. */
const snapshotChunkBytes = 256 * 1024;

/** An in-memory store with string keys and byte values. Use it through {@link keyValueClient}. */
export interface KeyValueStore extends Restorable {
  apply(command: Uint8Array, context: ApplyContext): Uint8Array;
  query(request: Uint8Array): Uint8Array;
  readonly snapshot: () => SnapshotView;
  /** The number of keys on this replica. */
  readonly size: number;
  /**
   * Returns a copy of this replica's contents, sorted by key. For tests and for comparing replicas.
   */
  entries(): [key: string, value: Uint8Array][];
}

/** Creates a key-value state machine. Each node needs its own instance. */
export function keyValueStore(): KeyValueStore {
  const values = new BTreeEx<string, Uint8Array>(undefined, (a, b) =>
    a < b ? -1 : a === b ? 0 : 1,
  );
  /** The sum of the hashes of all pairs, which does not depend on the order of the writes. */
  let checksum = 0;
  let dataBytes = 0;
  /** Sets a key, or deletes it if `value` is undefined. Returns whether it existed. */
  const update = (key: string, value: Uint8Array | undefined): boolean => {
    const old = values.get(key);
    if (value === undefined) values.delete(key);
    else values.set(key, value);
    checksum = (checksum + hashPair(key, value) - hashPair(key, old)) | 0;
    dataBytes += measurePair(key, value) - measurePair(key, old);
    return old !== undefined;
  };
  const store: KeyValueStore = {
    name: keyValueStoreName,
    digest: () => String(checksum),
    getDataBytes: () => dataBytes,
    mayGrow(command) {
      const request = decodeKeyValueRequest(command);
      if (typeof request === "string" || request.operation !== "put") return false;
      // With -1, a new key counts as growth even if its value is empty.
      return request.value.length > (values.get(request.key)?.length ?? -1);
    },
    get size() {
      return values.size;
    },
    entries: () => values.toArray().map(([key, value]) => [key, value.slice()]),
    apply(command) {
      const request = decode(command);
      if (request.operation === "put") {
        // Copy the value, so that it does not retain the whole message it arrived in.
        return new Uint8Array([update(request.key, request.value.slice()) ? 1 : 0]);
      }
      if (request.operation === "delete")
        return new Uint8Array([update(request.key, undefined) ? 1 : 0]);
      throw new Rejection(`A ${request.operation} request is read-only. Send it as a query.`);
    },
    query(bytes) {
      const request = decode(bytes);
      if (request.operation === "get") return encodeFound(values.get(request.key));
      if (request.operation === "keys")
        return encodeKeyPage(scanKeys(values, request), request.limit);
      throw new Rejection(
        `A ${request.operation} request modifies the store. Send it with propose().`,
      );
    },
    // Values are never modified in place, so a copy-on-write clone captures the state in O(1).
    snapshot: () => ({ chunks: snapshotChunks(values.clone().entries()) }),
    async restore(chunks) {
      values.clear();
      checksum = 0;
      dataBytes = 0;
      for await (const [key, value] of readSnapshot(chunks)) update(key, value);
    },
  };
  boundedQueries.add(store.query);
  return store;
}

const measurePair = (key: string, value: Uint8Array | undefined): number =>
  value === undefined ? 0 : Buffer.byteLength(key) + value.length;

/** Bounds the cost of a write. The digest covers only the length of the rest of a value. */
const maxHashedBytes = 256;

const hashPair = (key: string, value: Uint8Array | undefined): number =>
  value === undefined
    ? 0
    : hashBytes(hashText(value.length, key), value.subarray(0, maxHashedBytes));

/** Yields the matching keys in order. They are adjacent in the tree, so no other key is visited. */
function* scanKeys(
  values: BTreeEx<string, Uint8Array>,
  { key: prefix, after }: KeysRequest,
): Generator<string, void, void> {
  for (const key of values.keys(after !== null && after > prefix ? after : prefix)) {
    if (!key.startsWith(prefix)) return;
    if (key !== after) yield key;
  }
}

function decode(bytes: Uint8Array): KeyValueRequest {
  const request = decodeKeyValueRequest(bytes);
  if (typeof request === "string") throw new Rejection(request);
  return request;
}

/**
 * Encodes the store, little-endian: `version u8`, then for each pair
 * `key length u32, value length u32, key, value`.
 */
function* snapshotChunks(
  pairs: Iterable<readonly [string, Uint8Array]>,
): Generator<Uint8Array, void, void> {
  let parts: Uint8Array[] = [new Uint8Array([snapshotVersion])];
  let bytes = 1;
  for (const [key, value] of pairs) {
    const keyBytes = encoder.encode(key);
    const lengths = new Uint8Array(lengthsBytes);
    writeU32(lengths, 0, keyBytes.length);
    writeU32(lengths, 4, value.length);
    parts.push(lengths, keyBytes, value);
    bytes += lengthsBytes + keyBytes.length + value.length;
    if (bytes < snapshotChunkBytes) continue;
    yield concatBytes(parts);
    parts = [];
    bytes = 0;
  }
  if (bytes > 0) yield concatBytes(parts);
}

/** Decodes the output of {@link snapshotChunks}. */
async function* readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<[string, Uint8Array], void, void> {
  const reader = new ChunkReader(chunks);
  // Keep a byte order mark, as the codec does, or this replica's keys would diverge.
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  await reader.expectVersion("key-value pairs", snapshotVersion);
  for (
    let lengths = await reader.read(lengthsBytes);
    lengths !== null;
    lengths = await reader.read(lengthsBytes)
  ) {
    const key = await reader.expect(readU32(lengths, 0));
    yield [decoder.decode(key), await reader.expect(readU32(lengths, 4))];
  }
}
