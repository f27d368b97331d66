import { toDataView } from "@octopii/common";
import { frameHeaderBytes, RecordType, recordHeaderBytes } from "../format/format.js";
import { writeFrameHeader } from "../format/frame-codec.js";
import { type Hasher, scratchBytes } from "../format/hasher.js";
import {
  checkExternalPayload,
  checksumAt,
  checksumExternalRecord,
  encodeCursorName,
  encodeTopicPayload,
  writeRecordHeader,
} from "../format/record-codec.js";
import { RecordHasher } from "../format/record-hasher.js";
import { SectorFill } from "../format/sector-fill.js";
import type { Payload } from "../types.js";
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
  #external: Uint8Array[] = [];
  /** For each external payload, its insertion point in `#bytes`. */
  #externalAt: number[] = [];
  #checksums: Uint8Array = new Uint8Array(1024);
  #checksumView: DataView = toDataView(this.#checksums);
  /** The number of records. */
  count = 0;
  /** The size of the finished frame. */
  byteLength: number = frameHeaderBytes;
  /** Whether all records are new entries. */
  onlyAppends = true;
  /** The metadata of the records. Their offsets are known after `finish()`. */
  readonly records: FrameRecords = new FrameRecords();
  /**
   * The hasher and frame offset that the checksums were computed for. Null while there are none.
   */
  #recordHasher: RecordHasher | null = null;
  #position = 0;
  /**
   * The first record without a checksum, its offset in `#bytes`, and the external payloads before
   * it.
   */
  #hashedCount = 0;
  #hashedTo = frameHeaderBytes;
  #hashedExternal = 0;
  #hashedExternalBytes = 0;

  /**
   * Reserves space for `bytes` of copied data, so that a batch cannot run out of memory halfway.
   */
  reserve(bytes: number): void {
    if (this.#length + bytes > this.#bytes.length) this.#grow(this.#length + bytes);
  }

  /**
   * Adds a record. A single array of `minVectoredBytes` or more is not copied, and must stay
   * unchanged until the frame is written.
   */
  add(type: number, topic: number, index: number, payload: Payload | null): void {
    const at = this.#length;
    let end = at + recordHeaderBytes;
    let externalBytes = 0;
    if (end > this.#bytes.length) this.#grow(end);
    if (!ArrayBuffer.isView(payload)) {
      for (const part of payload ?? []) {
        if (end + part.length > this.#bytes.length) this.#grow(end + part.length);
        this.#bytes.set(part, end);
        end += part.length;
      }
    } else if (payload.length < minVectoredBytes) {
      if (end + payload.length > this.#bytes.length) this.#grow(end + payload.length);
      this.#bytes.set(payload, end);
      end += payload.length;
    } else {
      externalBytes = payload.length;
      this.#external.push(payload);
      this.#externalAt.push(end);
    }
    const length = end - at - recordHeaderBytes + externalBytes;
    writeRecordHeader(this.#view, at, length, type, topic, index);
    // The offset is 0 until `#hashRecords` sets it.
    this.records.add(type, topic, index, 0, length);
    // Only topic and cursor records are decoded. The lower types are appends and truncations.
    if (type >= RecordType.topic) this.records.decode(type, this.#bytes, this.#view, at);
    if (type !== RecordType.append) this.onlyAppends = false;
    this.#length = end;
    this.byteLength += recordHeaderBytes + length;
    this.count++;
  }

  /** Adds a record that declares a topic, or lists it in a checkpoint. */
  addTopic(id: number, name: string, first: number, next: number): void {
    this.add(RecordType.topic, id, first, encodeTopicPayload(name, next));
  }

  /** Adds a record with a cursor's position. */
  addCursor(topic: number, name: string, position: number): void {
    this.add(RecordType.cursor, topic, position, encodeCursorName(name));
  }

  #grow(needed: number): void {
    const larger = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    larger.set(this.#bytes);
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
      this.#hashedCount = 0;
      this.#hashedTo = frameHeaderBytes;
      this.#hashedExternal = 0;
      this.#hashedExternalBytes = 0;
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
    if (this.#external.length > 0) this.checkPayloads();
    this.hashAhead(seed, position, hasher);
    const digest = hasher.hash(this.#checksums.subarray(0, this.count * 8), seed);
    const buffers = this.#pieces();
    const body = new SectorFill(position + frameHeaderBytes);
    let from = frameHeaderBytes;
    for (const buffer of buffers) {
      body.add(buffer, from, buffer.length);
      from = 0;
    }
    const header = {
      kind,
      count: this.count,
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
    const { count } = this;
    const { lengths, offsets } = this.records;
    const bytes = this.#bytes;
    const view = this.#view;
    if (this.#checksums.length < count * 8) {
      const larger = new Uint8Array(count * 16);
      larger.set(this.#checksums);
      this.#setChecksums(larger);
    }
    const checksums = this.#checksumView;
    let at = this.#hashedTo;
    let position = this.#position + at + this.#hashedExternalBytes;
    for (let record = this.#hashedCount; record < count; record++) {
      const length = lengths[record] ?? 0;
      const payloadAt = at + recordHeaderBytes;
      let end = payloadAt + length;
      // A payload that is external, or too long for the scratch buffer, is hashed as a stream.
      let streamed: Uint8Array | undefined;
      const next = this.#hashedExternal;
      if (next < this.#external.length && this.#externalAt[next] === payloadAt) {
        streamed = this.#external[this.#hashedExternal++];
        this.#hashedExternalBytes += length;
        end = payloadAt;
      } else if (end - at > scratchBytes) streamed = bytes.subarray(payloadAt, end);
      const checksum =
        streamed === undefined
          ? recordHasher.checksum(at, end, position)
          : checksumExternalRecord(bytes, view, at, position, streamed, recordHasher.seed, hasher);
      view.setBigUint64(at + checksumAt, checksum, true);
      checksums.setBigUint64(record * 8, checksum, true);
      offsets[record] = position;
      at = end;
      position += recordHeaderBytes + length;
    }
    this.#hashedCount = count;
    this.#hashedTo = at;
  }

  #setChecksums(bytes: Uint8Array): void {
    this.#checksums = bytes;
    this.#checksumView = toDataView(bytes);
  }

  /**
   * A caller may transfer the buffer of an external payload, even after its checksum was computed.
   * The payload is then empty, and the frame would be shorter than its header says. This check
   * therefore compares each length with the one in the record's header.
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
    for (let location = 0; location < this.#external.length; location++) {
      const at = this.#externalAt[location] ?? from;
      pieces.push(this.#bytes.subarray(from, at), this.#external[location] as Uint8Array);
      from = at;
    }
    if (from < this.#length) pieces.push(this.#bytes.subarray(from, this.#length));
    return pieces;
  }

  /** Resets the builder for reuse. */
  clear(): void {
    this.#length = frameHeaderBytes;
    this.#external = [];
    this.#externalAt = [];
    this.count = 0;
    this.byteLength = frameHeaderBytes;
    this.onlyAppends = true;
    this.records.clear();
    this.#recordHasher = null;
    this.#hashedTo = frameHeaderBytes;
    if (this.#bytes.length > keepBytes) {
      this.#bytes = new Uint8Array(startBytes);
      this.#view = toDataView(this.#bytes);
    }
    if (this.#checksums.length > keepChecksumBytes) this.#setChecksums(new Uint8Array(1024));
  }
}
