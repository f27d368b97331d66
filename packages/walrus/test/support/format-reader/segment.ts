/*
 * A reader written from packages/walrus/FORMAT.md alone. It imports nothing from the package,
 * to show that the document is enough to read a log in any language. This file decodes segments,
 * frames and records; log.ts interprets them.
 */

/** The document's `xxh64(seed, bytes)`. */
export type Xxh64 = (seed: bigint, bytes: Uint8Array) => bigint;

/** Corruption as the document defines it. */
export class Corruption extends Error {
  constructor(file: string, offset: number, problem: string) {
    super(`${file} at ${offset}: ${problem}`);
  }
}

export interface FormatRecord {
  readonly offset: number;
  readonly type: number;
  readonly topic: number;
  readonly index: bigint;
  readonly payload: Uint8Array;
}

export interface Frame {
  readonly kind: number;
  readonly start: number;
  readonly end: number;
  readonly durable: number;
  readonly previous: bigint;
  readonly checksum: bigint;
  readonly records: readonly FormatRecord[];
}

const text = (bytes: Uint8Array): string => new TextDecoder("latin1").decode(bytes);
export const toDataView = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** `xxh64` over `bytes` while the eight bytes at `field` hold `value`. */
function hashWith(
  xxh64: Xxh64,
  seed: bigint,
  bytes: Uint8Array,
  field: number,
  value: number,
): bigint {
  const copy = bytes.slice();
  toDataView(copy).setBigUint64(field, BigInt(value), true);
  return xxh64(seed, copy);
}

/** The decoded trailer of a sealed segment. */
export interface Trailer {
  readonly sealAt: number;
  readonly directoryAt: number;
  readonly seal: bigint;
}

export class Segment {
  readonly name: string;
  readonly version: number;
  readonly number: bigint;
  readonly bytes: Uint8Array;
  readonly logId: string;
  readonly previousSeal: bigint;
  readonly headerChecksum: bigint;
  readonly #xxh64: Xxh64;
  readonly #seed: bigint;

  constructor(name: string, bytes: Uint8Array, xxh64: Xxh64) {
    const fail = (offset: number, problem: string): never => {
      throw new Corruption(name, offset, problem);
    };
    if (bytes.length < 64) fail(0, "no segment header");
    const view = toDataView(bytes);
    if (text(bytes.subarray(0, 8)) !== "OCTOWAL1") fail(0, "wrong magic");
    this.headerChecksum = view.getBigUint64(56, true);
    if (xxh64(0n, bytes.subarray(0, 56)) !== this.headerChecksum) fail(56, "the header's checksum");
    this.version = view.getUint16(8, true);
    if (this.version !== 2 && this.version !== 3) fail(8, "wrong version");
    if (view.getUint32(12, true) !== 0) fail(12, "an unknown feature");
    this.number = view.getBigUint64(16, true);
    if (`${this.number.toString().padStart(16, "0")}.wal` !== name)
      fail(16, "the name does not match the header");
    this.name = name;
    this.bytes = bytes;
    this.#xxh64 = xxh64;
    const logId = bytes.subarray(24, 40);
    this.logId = Buffer.from(logId).toString("hex");
    this.previousSeal = view.getBigUint64(40, true);
    const seeded = new Uint8Array(24);
    seeded.set(logId);
    toDataView(seeded).setBigUint64(16, this.number, true);
    this.#seed = xxh64(0n, seeded);
  }

  /** Returns the frame at `start`, or a description of invalid bytes that may be a torn write. */
  frame(start: number): Frame | string {
    if (!this.#hasHeader(start)) return "no valid frame header";
    const view = toDataView(this.bytes);
    const kind = this.bytes[start + 4] ?? 0;
    const count = view.getUint32(start + 8, true);
    const length = view.getUint32(start + 12, true);
    if (kind < 1 || kind > 3) throw new Corruption(this.name, start, "an unknown kind of frame");
    if (count * 24 > length) throw new Corruption(this.name, start, "more records than fit");
    const end = start + 48 + length;
    if (end > this.bytes.length) return "a frame beyond the end of the file";
    const records: FormatRecord[] = [];
    const checksums = new Uint8Array(count * 8);
    let at = start + 48;
    for (let number = 0; number < count; number++) {
      const record = this.record(at, end);
      if (record === null) return `a bad record at ${at}`;
      checksums.set(this.bytes.subarray(at + 16, at + 24), number * 8);
      records.push(record);
      at += 24 + record.payload.length;
    }
    if (at !== end || this.#xxh64(this.#seed, checksums) !== view.getBigUint64(start + 32, true))
      return "the records do not match the digest";
    const durable = view.getUint32(start + 16, true);
    const previous = view.getBigUint64(start + 24, true);
    return {
      kind,
      start,
      end,
      durable,
      previous,
      checksum: view.getBigUint64(start + 40, true),
      records,
    };
  }

  /** Returns the record at `at`, which must end by `end`, or null if it is invalid. */
  record(at: number, end: number): FormatRecord | null {
    const view = toDataView(this.bytes);
    if (at + 24 > end) return null;
    const length = view.getUint32(at, true);
    if (at + 24 + length > end) return null;
    const bytes = this.bytes.subarray(at, at + 24 + length);
    if (hashWith(this.#xxh64, this.#seed, bytes, 16, at) !== view.getBigUint64(at + 16, true))
      return null;
    if (bytes[15] !== 0) throw new Corruption(this.name, at, "unknown flags");
    const topic = view.getUint32(at + 4, true) >>> 8;
    const index = view.getBigUint64(at + 8, true) & 0xff_ffff_ffff_ffffn;
    return { offset: at, type: bytes[4] ?? 0, topic, index, payload: bytes.subarray(24) };
  }

  #hasHeader(at: number): boolean {
    if (at + 48 > this.bytes.length || text(this.bytes.subarray(at, at + 4)) !== "WLFR")
      return false;
    return (
      hashWith(this.#xxh64, this.#seed, this.bytes.subarray(at, at + 48), 40, at) ===
      toDataView(this.bytes).getBigUint64(at + 40, true)
    );
  }

  /** Whether an interrupted write could have left the invalid frame at `start`. */
  isIncomplete(start: number): boolean {
    const { bytes } = this;
    if (start + 48 > bytes.length) return true;
    const getPiece = (from: number, to: number): Uint8Array =>
      bytes.subarray(from, Math.min(to, from - (from % 512) + 512));
    if (!this.#hasHeader(start))
      return [getPiece(start, start + 48), getPiece(start + 47, start + 72)].some(
        (piece) => !piece.some(Boolean),
      );
    const view = toDataView(bytes);
    const end = start + 48 + view.getUint32(start + 12, true);
    if (end > bytes.length) return true;
    let missing = view.getUint32(start + 20, true);
    let weighted = 0;
    let hasBlankPiece = false;
    for (let at = start + 48; at < end; at += getPiece(at, end).length) {
      const fill = getPiece(at, end).findLastIndex(Boolean) + 1;
      missing -= fill;
      weighted += fill * Math.floor(at / 512);
      hasBlankPiece ||= fill === 0;
    }
    weighted += missing * Math.floor((end - 1) / 512);
    const isLastPieceShort = weighted % 2 ** 24 === view.getUint32(start + 4, true) >>> 8;
    return missing > 0 && (hasBlankPiece || isLastPieceShort);
  }

  /** Whether a later frame proves that the byte at `start` was durable. */
  wasDurable(start: number): boolean {
    for (let at = start + 1; at + 48 <= this.bytes.length; at++) {
      if (
        this.bytes[at] === 0x57 &&
        this.#hasHeader(at) &&
        toDataView(this.bytes).getUint32(at + 16, true) > start
      )
        return true;
    }
    return false;
  }

  trailer(): Trailer {
    const at = this.bytes.length - 40;
    const bytes = this.bytes.subarray(at);
    const view = toDataView(bytes);
    const isRight =
      at >= 64 && text(bytes.subarray(0, 4)) === "WLTR" && view.getUint16(4, true) === 2;
    if (!isRight || this.#xxh64(this.#seed, bytes.subarray(0, 32)) !== view.getBigUint64(32, true))
      throw new Corruption(this.name, at, "no trailer, though another segment follows");
    return {
      sealAt: view.getUint32(8, true),
      directoryAt: view.getUint32(12, true),
      seal: view.getBigUint64(16, true),
    };
  }
}
