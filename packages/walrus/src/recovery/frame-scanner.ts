import { toDataView } from "@octopii/common";
import {
  FrameKind,
  firstFooterType,
  frameHeaderBytes,
  frameMagicFirstByte,
  isCursorType,
  RecordType,
  recordHeaderBytes,
} from "../format/format.ts";
import { type FrameHeader, isFrameKind, readFrameHeader } from "../format/frame-codec.ts";
import type { Hasher, HashStream } from "../format/hasher.ts";
import {
  decodeCursorRecord,
  decodeTopicRecord,
  recordFlags,
  recordIndex,
  recordLength,
  recordTopic,
  recordType,
  startVerifying,
  storedChecksum,
} from "../format/record-codec.ts";
import { RecordHasher } from "../format/record-hasher.ts";
import type { FrameRecords } from "../write/frame-records.ts";
import type { ScanWindow } from "./scan-window.ts";

/** Records up to this length are verified within the window, longer ones in chunks. */
const maxShortRecordBytes = 64 * 1024;

const mismatch = "record checksum mismatch";

/** The result of reading a frame. */
export type ScannedFrame =
  /** All checksums are valid. */
  | { readonly corrupt: false; readonly header: FrameHeader; readonly end: number }
  /**
   * Invalid bytes. `torn` is false if valid checksums show that they were written this way.
   * Otherwise `findTornWrite` decides whether an interrupted write could have left them.
   */
  | {
      readonly corrupt: true;
      readonly torn: boolean;
      readonly offset: number;
      readonly problem: string;
    };

function torn(offset: number, problem: string): ScannedFrame {
  return { corrupt: true, torn: true, offset, problem };
}

function impossible(offset: number, problem: string): ScannedFrame {
  return { corrupt: true, torn: false, offset, problem };
}

/** Reads the frames of one segment and verifies their checksums, without applying them. */
export class FrameScanner {
  readonly seed: bigint;
  readonly hasher: Hasher;
  readonly #window: ScanWindow;
  readonly #checksums: ChecksumBatch;
  readonly #recordHasher: RecordHasher;
  /** The window load that `#recordHasher` currently reads. */
  #loads = -1;

  constructor(window: ScanWindow, seed: bigint, hasher: Hasher) {
    this.#window = window;
    this.seed = seed;
    this.hasher = hasher;
    this.#checksums = new ChecksumBatch(seed, hasher);
    this.#recordHasher = new RecordHasher(hasher, seed);
  }

  /**
   * Reads the frame at `offset`.
   * @param records - receives one row per record.
   */
  async read(offset: number, records: FrameRecords): Promise<ScannedFrame> {
    records.clear();
    this.#checksums.clear();
    const header = await this.headerAt(offset);
    if (header === null) return torn(offset, "no valid frame header");
    if (!isFrameKind(header.kind)) return impossible(offset, `unknown frame kind ${header.kind}`);
    if (header.count * recordHeaderBytes > header.bodyBytes)
      return impossible(offset, "the frame has more records than fit in it");
    const start = offset + frameHeaderBytes;
    const end = start + header.bodyBytes;
    if (end > this.#window.size)
      return torn(offset, `a frame of ${header.bodyBytes} bytes extends past the end of the file`);
    const failure = await this.#readBody(start, end, header, records);
    if (failure !== null) return failure;
    if (this.#checksums.digest() !== header.digest)
      return torn(offset, "the records do not match the frame's digest");
    return { corrupt: false, header, end };
  }

  async #readBody(
    start: number,
    end: number,
    header: FrameHeader,
    records: FrameRecords,
  ): Promise<ScannedFrame | null> {
    const window = this.#window;
    let at = start;
    for (let record = 0; record < header.count; record++) {
      if (at + recordHeaderBytes > end)
        return torn(at, "a record extends past the end of its frame");
      if (!window.has(at, recordHeaderBytes)) await window.load(at);
      if (!window.has(at, recordHeaderBytes)) return torn(at, "the file ends within a record");
      const length = recordLength(window.view, window.at(at));
      const next = at + recordHeaderBytes + length;
      if (next > end) return torn(at, "a record extends past the end of its frame");
      if (length > maxShortRecordBytes) {
        const failure = await this.#readLong(at, length, header.kind, records);
        if (failure !== null) return failure;
      } else {
        if (!window.has(at, next - at)) await window.load(at);
        if (!window.has(at, next - at)) return torn(at, "the file ends within a record");
        const failure = this.#readShort(at, length, header.kind, records);
        if (failure !== null) return failure;
      }
      at = next;
    }
    return at === end ? null : torn(at, "the frame has bytes after its last record");
  }

  #readShort(
    offset: number,
    length: number,
    kind: number,
    records: FrameRecords,
  ): ScannedFrame | null {
    const { bytes, view } = this.#window;
    const at = this.#window.at(offset);
    if (!this.#verify(at, at + recordHeaderBytes + length, offset)) return torn(offset, mismatch);
    this.#checksums.add(storedChecksum(view, at));
    const type = recordType(view, at);
    if (kind === FrameKind.seal)
      return type >= firstFooterType
        ? null
        : impossible(offset, `unexpected record type ${type} in a seal`);
    if (recordFlags(view, at) !== 0)
      return impossible(offset, `unknown record flags ${recordFlags(view, at)}`);
    records.add(type, recordTopic(view, at), recordIndex(view, at), offset, length);
    if (isCursorType(type)) {
      const cursor = decodeCursorRecord(bytes, view, at);
      if (cursor === null) return impossible(offset, "invalid cursor record");
      records.cursors.push(cursor);
      return kind === FrameKind.checkpoint && type === RecordType.dropCursor
        ? impossible(offset, "unexpected dropCursor record in a checkpoint")
        : null;
    }
    if (type === RecordType.topic) {
      const declaration = decodeTopicRecord(bytes, view, at);
      if (declaration === null) return impossible(offset, "invalid topic record");
      records.declarations.push(declaration);
      return null;
    }
    return kind === FrameKind.checkpoint
      ? impossible(offset, `unexpected record type ${type} in a checkpoint`)
      : null;
  }

  #verify(at: number, end: number, offset: number): boolean {
    const { bytes, loads } = this.#window;
    if (loads !== this.#loads) {
      this.#recordHasher.begin(bytes, bytes.length);
      this.#loads = loads;
    }
    return this.#recordHasher.verify(at, end, offset);
  }

  /** Verifies a record in chunks, because it may not fit in the window. */
  async #readLong(
    offset: number,
    length: number,
    kind: number,
    records: FrameRecords,
  ): Promise<ScannedFrame | null> {
    const { view } = this.#window;
    const at = this.#window.at(offset);
    const stored = storedChecksum(view, at);
    const type = recordType(view, at);
    const topic = recordTopic(view, at);
    const index = recordIndex(view, at);
    const flags = recordFlags(view, at);
    if ((await this.#digestLong(offset, length)) !== stored) return torn(offset, mismatch);
    this.#checksums.add(stored);
    if (kind === FrameKind.seal && type >= firstFooterType) return null;
    const isEntry = type === RecordType.append || type === RecordType.move;
    if (kind !== FrameKind.commit || !isEntry || flags !== 0)
      return impossible(offset, `invalid record of type ${type} and ${length} bytes`);
    records.add(type, topic, index, offset, length);
    return null;
  }

  /** Returns the frame header at `offset`, or null if it is invalid. */
  async headerAt(offset: number): Promise<FrameHeader | null> {
    const window = this.#window;
    if (!window.has(offset, frameHeaderBytes)) await window.load(offset);
    if (!window.has(offset, frameHeaderBytes)) return null;
    return readFrameHeader(
      window.bytes,
      window.view,
      window.at(offset),
      offset,
      this.seed,
      this.hasher,
    );
  }

  /** Computes the checksum of a long record. Returns null if the file ends first. */
  async #digestLong(offset: number, length: number): Promise<bigint | null> {
    const window = this.#window;
    const stream = startVerifying(
      window.bytes,
      window.view,
      window.at(offset),
      offset,
      this.seed,
      this.hasher,
    );
    const end = offset + recordHeaderBytes + length;
    for (let at = offset + recordHeaderBytes; at < end;) {
      const got = Math.min(await window.load(at), end - at);
      if (got === 0) return null;
      stream.update(window.bytes.subarray(0, got));
      at += got;
    }
    return stream.digest();
  }

  /**
   * Returns the offset of the first valid frame header at or after `from`, or null.
   * @param durable - only matches frames written when the segment was durable up to this offset.
   */
  async find(from: number, durable = 0): Promise<number | null> {
    const window = this.#window;
    for (let offset = from; offset + frameHeaderBytes <= window.size;) {
      const got = await window.load(offset);
      if (got < frameHeaderBytes) return null;
      // `Buffer.indexOf` is vectorized, which matters because a preallocated log ends in 1 MiB of
      // zeros.
      const bytes = Buffer.from(window.bytes.buffer, window.bytes.byteOffset, window.bytes.length);
      for (let at = 0; ; at++) {
        at = bytes.indexOf(frameMagicFirstByte, at);
        if (at === -1 || at + frameHeaderBytes > got) break;
        const header = readFrameHeader(
          window.bytes,
          window.view,
          at,
          offset + at,
          this.seed,
          this.hasher,
        );
        if (header !== null && header.durable >= durable) return offset + at;
      }
      offset += got - frameHeaderBytes + 1;
    }
    return null;
  }
}

const batchChecksums = 1024;

/** Computes the digest of a frame's record checksums in batches. */
class ChecksumBatch {
  readonly #seed: bigint;
  readonly #hasher: Hasher;
  readonly #bytes: Uint8Array = new Uint8Array(batchChecksums * 8);
  readonly #view: DataView = toDataView(this.#bytes);
  #filled = 0;
  #stream: HashStream | null = null;

  constructor(seed: bigint, hasher: Hasher) {
    this.#seed = seed;
    this.#hasher = hasher;
  }

  clear(): void {
    this.#filled = 0;
    this.#stream = null;
  }

  add(checksum: bigint): void {
    this.#view.setBigUint64(this.#filled * 8, checksum, true);
    if (++this.#filled < batchChecksums) return;
    this.#stream ??= this.#hasher.start(this.#seed);
    this.#stream.update(this.#bytes);
    this.#filled = 0;
  }

  digest(): bigint {
    const rest = this.#bytes.subarray(0, this.#filled * 8);
    return this.#stream === null
      ? this.#hasher.hash(rest, this.#seed)
      : this.#stream.update(rest).digest();
  }
}
