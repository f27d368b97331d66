import { toDataView } from "@octopii/common";
import { frameHeaderBytes, RecordType, recordHeaderBytes } from "../format/format.js";
import { writeFrameHeader } from "../format/frame-codec.js";
import type { Hasher } from "../format/hasher.js";
import {
  checkExternalPayload,
  checksumAt,
  checksumExternalRecord,
  encodeCursorName,
  encodeTopicPayload,
  recordIndex,
  recordLength,
  recordTopic,
  recordType,
  writeRecordHeader,
} from "../format/record-codec.js";
import { RecordHasher } from "../format/record-hasher.js";
import { SectorFill } from "../format/sector-fill.js";
import { FrameRecords } from "./frame-records.js";

/**
 * Payloads of at least this size are written without copying. For shorter ones, a copy is cheaper
 * than another vector in the write.
 */
export const minVectoredBytes: number = 64 * 1024;

const startBytes = 4 * 1024;
/** A buffer that has grown beyond this size is released after its frame. */
const keepBytes = 8 * 1024 * 1024;
/** The same limit for the checksum buffer. */
const keepChecksumBytes = 1024 * 1024;

/** Where a frame goes in the log. */
export interface FrameLocation {
  /** The seed of the segment's checksums. */
  readonly seed: bigint;
  /** The frame's offset in the segment. */
  readonly position: number;
  /** The checksum of the previous frame or the segment header. */
  readonly previous: bigint;
  /** The offset up to which the segment is durable. */
  readonly durable: number;
}

/** A frame that is ready to be written. */
export interface FinishedFrame {
  /**
   * The buffers to write, in order. They alias the builder's buffer and callers' payloads, and are
   * valid until `clear()`.
   */
  readonly buffers: readonly Uint8Array[];
  readonly byteLength: number;
  readonly checksum: bigint;
}

/**
 * Collects records and encodes them as a frame once its location is known. An external payload is
 * one that is referenced instead of copied.
 */
export class FrameBuilder {
  #bytes: Uint8Array = new Uint8Array(startBytes);
  #view: DataView = toDataView(this.#bytes);
  #length = frameHeaderBytes;
  #externalBytes = 0;
  #external: Uint8Array[] = [];
  /** For each external payload, its insertion point in `#bytes`. */
  #externalAt: number[] = [];
  #checksums: Uint8Array = new Uint8Array(1024);
  #checksumView: DataView = toDataView(this.#checksums);
  #count = 0;
  /** The metadata of the records checksummed so far. Complete after `finish()`. */
  readonly records: FrameRecords = new FrameRecords();
  /**
   * The hasher and frame offset that the checksums were computed for. Null while there are none.
   */
  #recordHasher: RecordHasher | null = null;
  #position = 0;
  /**
   * The offset in `#bytes` of the first record without a checksum, and the external payloads before
   * it.
   */
  #hashedTo = frameHeaderBytes;
  #hashedExternal = 0;
  #hashedExternalBytes = 0;

  get count(): number {
    return this.#count;
  }

  /** The size of the finished frame. */
  get byteLength(): number {
    return this.#length + this.#externalBytes;
  }

  /**
   * Reserves space for `bytes` of copied data, so that a batch cannot run out of memory halfway.
   */
  reserve(bytes: number): void {
    if (this.#length + bytes > this.#bytes.length) this.#grow(this.#length + bytes);
  }

  /**
   * Adds a record. A payload of `minVectoredBytes` or more is not copied, and must stay unchanged
   * until the frame is written.
   */
  add(type: number, topic: number, index: number, payload: Uint8Array | null): void {
    const length = payload === null ? 0 : payload.length;
    const copied = length < minVectoredBytes;
    const at = this.#length;
    const end = at + recordHeaderBytes + (copied ? length : 0);
    if (end > this.#bytes.length) this.#grow(end);
    writeRecordHeader(this.#view, at, length, type, topic, index);
    if (payload !== null) {
      if (copied) this.#bytes.set(payload, at + recordHeaderBytes);
      else this.#addExternal(payload, end);
    }
    this.#length = end;
    this.#count++;
  }

  /** Adds a record that declares a topic, or lists it in a checkpoint. */
  addTopic(id: number, name: string, first: number, next: number): void {
    this.add(RecordType.topic, id, first, encodeTopicPayload(name, next));
  }

  /** Adds a record with a cursor's position. */
  addCursor(topic: number, name: string, position: number): void {
    this.add(RecordType.cursor, topic, position, encodeCursorName(name));
  }

  #addExternal(payload: Uint8Array, at: number): void {
    this.#external.push(payload);
    this.#externalAt.push(at);
    this.#externalBytes += payload.length;
  }

  #grow(needed: number): void {
    const larger = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
    this.#view = toDataView(larger);
  }

  /** The bytes of records that have no checksum yet. */
  get unhashedBytes(): number {
    return this.#length - this.#hashedTo;
  }

  /**
   * Computes the checksums of the current records for a frame at `position`, so that little work
   * remains when the previous write completes. If the frame ends up elsewhere, {@link finish}
   * recomputes them.
   */
  hashAhead(seed: bigint, position: number, hasher: Hasher): void {
    if (
      this.#recordHasher === null ||
      this.#recordHasher.seed !== seed ||
      this.#position !== position
    ) {
      this.#recordHasher = new RecordHasher(hasher, seed);
      this.#position = position;
      this.#hashedTo = frameHeaderBytes;
      this.#hashedExternal = 0;
      this.#hashedExternalBytes = 0;
      this.records.clear();
    }
    try {
      this.#hashRecords(this.#recordHasher.begin(this.#bytes, this.#length), hasher);
    } catch (error) {
      this.#recordHasher = null;
      throw error;
    }
  }

  /** Computes the remaining checksums and the frame header. */
  finish(kind: number, location: FrameLocation, hasher: Hasher): FinishedFrame {
    const { seed, position, previous, durable } = location;
    this.checkPayloads();
    this.hashAhead(seed, position, hasher);
    const digest = hasher.hash(this.#checksums.subarray(0, this.#count * 8), seed);
    const buffers = this.#pieces();
    const body = new SectorFill(position + frameHeaderBytes);
    let from = frameHeaderBytes;
    for (const buffer of buffers) {
      body.add(buffer, from, buffer.length);
      from = 0;
    }
    const header = {
      kind,
      count: this.#count,
      bodyBytes: this.byteLength - frameHeaderBytes,
      durable,
      fill: body.fill,
      weightedFill: body.weightedFill,
      previous,
      digest,
    };
    const checksum = writeFrameHeader(this.#bytes, this.#view, header, position, seed, hasher);
    return { buffers, byteLength: this.byteLength, checksum };
  }

  #hashRecords(recordHasher: RecordHasher, hasher: Hasher): void {
    const { records } = this;
    const view = this.#view;
    const checksums = this.#checksumsFor(this.#count);
    let at = this.#hashedTo;
    let position = this.#position + at + this.#hashedExternalBytes;
    for (let record = records.count; record < this.#count; record++) {
      const length = recordLength(view, at);
      const payloadAt = at + recordHeaderBytes;
      const external = this.#takeExternalAt(payloadAt);
      const end = external === null ? payloadAt + length : payloadAt;
      const checksum =
        external === null
          ? recordHasher.checksum(at, end, position)
          : checksumExternalRecord(
              this.#bytes,
              view,
              at,
              position,
              external,
              recordHasher.seed,
              hasher,
            );
      view.setBigUint64(at + checksumAt, checksum, true);
      checksums.setBigUint64(record * 8, checksum, true);
      const type = recordType(view, at);
      records.add(type, recordTopic(view, at), recordIndex(view, at), position, length);
      if (type >= RecordType.topic) records.decode(type, this.#bytes, view, at);
      at = end;
      position += recordHeaderBytes + length;
    }
    this.#hashedTo = at;
  }

  /** Consumes the next external payload if it belongs at `at`. Otherwise returns null. */
  #takeExternalAt(at: number): Uint8Array | null {
    if (
      this.#hashedExternal === this.#external.length ||
      this.#externalAt[this.#hashedExternal] !== at
    )
      return null;
    const payload = this.#external[this.#hashedExternal++] ?? null;
    this.#hashedExternalBytes += payload?.length ?? 0;
    return payload;
  }

  #checksumsFor(count: number): DataView {
    if (this.#checksums.length < count * 8) {
      const larger = new Uint8Array(count * 16);
      larger.set(this.#checksums);
      this.#setChecksums(larger);
    }
    return this.#checksumView;
  }

  #setChecksums(bytes: Uint8Array): void {
    this.#checksums = bytes;
    this.#checksumView = toDataView(bytes);
  }

  /**
   * Checks that no external payload was detached, even after its checksum was computed.
   * @throws TypeError
   */
  checkPayloads(): void {
    for (const [location, payload] of this.#external.entries()) {
      checkExternalPayload(
        payload,
        this.#view,
        (this.#externalAt[location] ?? 0) - recordHeaderBytes,
      );
    }
  }

  #pieces(): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    let from = 0;
    for (const [location, payload] of this.#external.entries()) {
      const at = this.#externalAt[location] ?? from;
      pieces.push(this.#bytes.subarray(from, at), payload);
      from = at;
    }
    if (from < this.#length) pieces.push(this.#bytes.subarray(from, this.#length));
    return pieces;
  }

  /** Resets the builder for reuse. */
  clear(): void {
    this.#length = frameHeaderBytes;
    this.#externalBytes = 0;
    this.#external = [];
    this.#externalAt = [];
    this.#count = 0;
    this.#recordHasher = null;
    this.#hashedTo = frameHeaderBytes;
    if (this.#bytes.length > keepBytes) {
      this.#bytes = new Uint8Array(startBytes);
      this.#view = toDataView(this.#bytes);
    }
    if (this.#checksums.length > keepChecksumBytes) this.#setChecksums(new Uint8Array(1024));
  }
}
