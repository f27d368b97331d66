import { type ChunkReader, readU32, type TimeShare } from "@octopii/common";
import { systemClock } from "@octopii/system";
import { expectWellFormed } from "@octopii/typed-state";
import type { IdempotencyKeys } from "../../types/executor-hooks.ts";
import {
  dropOutcome,
  getRecordCost,
  type KeyedRecord,
  keyHashBytes,
  readExpiry,
} from "./key-record.ts";

/** The definition's option `idempotency`. */
export interface KeyLimits {
  readonly retentionMs?: number;
  readonly maxBytes?: number;
}

/** Keys that expire within one such period are removed together, after its end. */
const bucketMs = 10_000;
const snapshotPartBytes = 64 * 1024;

/** The keys of one period. The hash of a key that was used again is also in its earlier bucket. */
interface Bucket {
  readonly hashes: string[];
  bytes: number;
}

/**
 * The idempotency keys of a typed machine, as a function of its log. The leader decides whether a
 * key is new, when it expires and whether it fits, and logs that with the command's changes.
 * Replicas only store what it has logged, so their clocks and limits need not agree.
 *
 * Deleting a million records takes over a second. An entry therefore only marks their buckets as
 * expired, which hides the records at once, and each replica deletes them later at its own pace.
 */
export class KeyTable implements IdempotencyKeys {
  bytes = 0;
  nextExpiry: number = Number.POSITIVE_INFINITY;
  readonly maxBytes: number;
  readonly retentionMs: number;
  getTime: IdempotencyKeys["getTime"] = () => systemClock.wallTime();
  getMaxLagMs: IdempotencyKeys["getMaxLagMs"] = () => 0;
  readonly #records = new Map<string, string>();
  /** By the end of their period. */
  readonly #buckets = new Map<number, Bucket>();
  /** The hashes that expired buckets still have to delete, by the end of their period. */
  readonly #expired = new Map<number, string[]>();

  constructor(limits: KeyLimits = {}) {
    this.maxBytes = limits.maxBytes ?? 256 * 2 ** 20;
    this.retentionMs = limits.retentionMs ?? 24 * 3_600_000;
  }

  get(hash: string): string | undefined {
    const record = this.#records.get(hash);
    return record === undefined || this.#expired.has(getBucketEnd(record)) ? undefined : record;
  }

  set({ hash, record }: KeyedRecord): void {
    const end = getBucketEnd(record);
    // After an operator has set the cluster's time back, a new key can fall into an expired bucket,
    // where `get` would hide it. All expired buckets are then deleted first. In any other case,
    // deleting two keys for each new one keeps the memory bounded at any rate of commands.
    this.deleteExpired(this.#expired.has(end) ? Number.POSITIVE_INFINITY : 2);
    const replaced = this.get(hash);
    if (replaced !== undefined) this.#addBytes(replaced, -getRecordCost(replaced));
    // The order of a snapshot must not depend on whether this replica has deleted the record yet.
    else if (this.#expired.size > 0) this.#records.delete(hash);
    this.#records.set(hash, record);
    this.#buckets.getOrInsertComputed(end, () => ({ hashes: [], bytes: 0 })).hashes.push(hash);
    this.#addBytes(record, getRecordCost(record));
    this.nextExpiry = Math.min(this.nextExpiry, end);
  }

  #addBytes(record: string, bytes: number): void {
    (this.#buckets.get(getBucketEnd(record)) as Bucket).bytes += bytes;
    this.bytes += bytes;
  }

  expire(time: number): void {
    this.nextExpiry = Number.POSITIVE_INFINITY;
    for (const [end, { hashes, bytes }] of this.#buckets) {
      if (end > time) {
        this.nextExpiry = Math.min(this.nextExpiry, end);
        continue;
      }
      this.#buckets.delete(end);
      this.#expired.set(end, hashes);
      this.bytes -= bytes;
    }
  }

  deleteExpired(maxKeys: number): boolean {
    let left = maxKeys;
    for (const [end, hashes] of this.#expired) {
      for (; left > 0 && hashes.length > 0; left--) {
        const hash = hashes.pop() as string;
        const record = this.#records.get(hash);
        if (record !== undefined && getBucketEnd(record) === end) this.#records.delete(hash);
      }
      if (hashes.length > 0) return true;
      this.#expired.delete(end);
    }
    return false;
  }

  dropResults(): void {
    // An expired record still holds its result, which a purge must erase too.
    this.deleteExpired(Number.POSITIVE_INFINITY);
    // This blocks every node at once, and the purge of each node repeats it. It therefore iterates
    // over the records instead of looking each one up.
    this.#records.forEach((record, hash) => {
      const dropped = dropOutcome(record);
      if (dropped.length === record.length) return;
      this.#addBytes(record, dropped.length - record.length);
      this.#records.set(hash, dropped);
    });
  }

  /**
   * Returns the keys as they are now, encoded on demand; null if there are none. Each part is
   * `length u32`, then `length u32, hash, record` for each of its keys. An empty part ends them.
   */
  capture(): Iterable<Uint8Array> | null {
    if (this.bytes === 0) return null;
    const expired = new Set(this.#expired.keys());
    return encodeParts([...this.#records.keys()], [...this.#records.values()], expired);
  }

  clear(): void {
    this.#records.clear();
    this.#buckets.clear();
    this.#expired.clear();
    this.bytes = 0;
    this.nextExpiry = Number.POSITIVE_INFINITY;
  }
}

const getBucketEnd = (record: string): number =>
  Math.ceil(readExpiry(record) / bucketMs) * bucketMs;

function* encodeParts(
  hashes: readonly string[],
  records: readonly string[],
  expired: ReadonlySet<number>,
): Generator<Uint8Array> {
  const getSize = (at: number): number => 4 + keyHashBytes + (records[at] as string).length;
  for (let next = 0; next < records.length;) {
    const selected: number[] = [];
    let length = 0;
    for (; next < records.length && length < snapshotPartBytes; next++) {
      if (expired.has(getBucketEnd(records[next] as string))) continue;
      selected.push(next);
      length += getSize(next);
    }
    if (length === 0) break;
    const part = Buffer.alloc(4 + length);
    let offset = part.writeUInt32LE(length, 0);
    for (const at of selected) {
      offset = part.writeUInt32LE(getSize(at) - 4, offset);
      offset += part.write(hashes[at] as string, offset, "latin1");
      offset += part.write(records[at] as string, offset, "latin1");
    }
    yield part;
  }
  yield new Uint8Array(4);
}

/** Reads the output of {@link KeyTable.capture}, into `table` if there is one. */
export async function readKeys(
  reader: ChunkReader,
  table?: KeyTable,
  share?: TimeShare,
): Promise<void> {
  for (;;) {
    await share?.step();
    const length = readU32(await reader.expect(4), 0);
    if (length === 0) return;
    const part = Buffer.from(await reader.expect(length));
    for (let at = 0; at < length;) {
      const start = at + 4 + keyHashBytes;
      const end = at + 4 + part.readUInt32LE(at);
      expectWellFormed(start < end && end <= length, "an invalid idempotency key");
      const hash = part.toString("latin1", at + 4, start);
      table?.set({ hash, record: part.toString("latin1", start, end) });
      at = end;
    }
  }
}
