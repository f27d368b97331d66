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

/**
 * The idempotency keys of a typed machine, as a function of its log. The leader decides whether a
 * key is new, when it expires and whether it fits, and logs that with the command's changes.
 * Replicas only store what it has logged, so their clocks and limits need not agree.
 */
export class KeyTable implements IdempotencyKeys {
  bytes = 0;
  nextExpiry: number = Number.POSITIVE_INFINITY;
  readonly maxBytes: number;
  readonly retentionMs: number;
  getTime: IdempotencyKeys["getTime"] = () => systemClock.wallTime();
  getMaxLagMs: IdempotencyKeys["getMaxLagMs"] = () => 0;
  readonly #records = new Map<string, string>();
  /** The hashes of the keys, by the end of their period. A key that was used again is in two. */
  readonly #buckets = new Map<number, string[]>();

  constructor(limits: KeyLimits = {}) {
    this.maxBytes = limits.maxBytes ?? 256 * 2 ** 20;
    this.retentionMs = limits.retentionMs ?? 24 * 3_600_000;
  }

  get(hash: string): string | undefined {
    return this.#records.get(hash);
  }

  set({ hash, record }: KeyedRecord): void {
    const replaced = this.#records.get(hash);
    this.bytes += getRecordCost(record) - (replaced === undefined ? 0 : getRecordCost(replaced));
    this.#records.set(hash, record);
    const end = getBucketEnd(record);
    const bucket = this.#buckets.get(end);
    if (bucket === undefined) this.#buckets.set(end, [hash]);
    else bucket.push(hash);
    this.nextExpiry = Math.min(this.nextExpiry, end);
  }

  expire(time: number): void {
    this.nextExpiry = Number.POSITIVE_INFINITY;
    for (const [end, hashes] of this.#buckets) {
      if (end > time) {
        this.nextExpiry = Math.min(this.nextExpiry, end);
        continue;
      }
      this.#buckets.delete(end);
      for (const hash of hashes) {
        const record = this.#records.get(hash);
        if (record === undefined || getBucketEnd(record) !== end) continue;
        this.#records.delete(hash);
        this.bytes -= getRecordCost(record);
      }
    }
  }

  dropResults(): void {
    // This blocks every node at once, and the purge of each node repeats it, so avoid lookups.
    this.#records.forEach((record, hash) => {
      const dropped = dropOutcome(record);
      if (dropped.length === record.length) return;
      this.bytes -= record.length - dropped.length;
      this.#records.set(hash, dropped);
    });
  }

  /**
   * Returns the keys as they are now, encoded on demand; null if there are none. Each part is
   * `length u32`, then `length u32, hash, record` for each of its keys. An empty part ends them.
   */
  capture(): Iterable<Uint8Array> | null {
    if (this.#records.size === 0) return null;
    return encodeParts([...this.#records.keys()], [...this.#records.values()]);
  }

  clear(): void {
    this.#records.clear();
    this.#buckets.clear();
    this.bytes = 0;
    this.nextExpiry = Number.POSITIVE_INFINITY;
  }
}

const getBucketEnd = (record: string): number =>
  Math.ceil(readExpiry(record) / bucketMs) * bucketMs;

function* encodeParts(
  hashes: readonly string[],
  records: readonly string[],
): Generator<Uint8Array> {
  const getSize = (at: number): number => 4 + keyHashBytes + (records[at] as string).length;
  for (let first = 0; first < records.length;) {
    let end = first;
    let length = 0;
    while (end < records.length && length < snapshotPartBytes) length += getSize(end++);
    const part = Buffer.alloc(4 + length);
    let offset = part.writeUInt32LE(length, 0);
    for (; first < end; first++) {
      offset = part.writeUInt32LE(getSize(first) - 4, offset);
      offset += part.write(hashes[first] as string, offset, "latin1");
      offset += part.write(records[first] as string, offset, "latin1");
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
