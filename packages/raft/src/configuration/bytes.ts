import { toDataView } from "@octopii/common";
import { failInvariant } from "../assert.js";
import { type ConfigChangeError, createChangeError } from "./change-error.js";

/** A decoded value, or the reason why the bytes are invalid. Decoders never throw. */
export type DecodeOutcome<Value> =
  | { readonly accepted: true; readonly value: Value }
  | { readonly accepted: false; readonly rejection: ConfigChangeError };

const twoTo32 = 2 ** 32;

/** Writes a record of known length sequentially. Numbers are little-endian. */
export class ByteWriter {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(length: number) {
    this.bytes = new Uint8Array(length);
    this.#view = new DataView(this.bytes.buffer);
  }

  u8(value: number): void {
    this.#view.setUint8(this.#at, value);
    this.#at += 1;
  }

  u16(value: number): void {
    this.#view.setUint16(this.#at, value, true);
    this.#at += 2;
  }

  /** Writes a non-negative safe integer in eight bytes. */
  u64(value: number): void {
    this.#view.setUint32(this.#at, value % twoTo32, true);
    this.#view.setUint32(this.#at + 4, Math.floor(value / twoTo32), true);
    this.#at += 8;
  }

  raw(bytes: Uint8Array): void {
    this.bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }
}

/**
 * Reads the output of {@link ByteWriter}. Check {@link remaining} first: reading past the end is a
 * bug.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = toDataView(bytes);
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  u8(): number {
    return this.#view.getUint8(this.#take(1));
  }

  u16(): number {
    return this.#view.getUint16(this.#take(2), true);
  }

  /**
   * Values above the safe integers are rounded, so check the result with `Number.isSafeInteger`.
   */
  u64(): number {
    const at = this.#take(8);
    return this.#view.getUint32(at + 4, true) * twoTo32 + this.#view.getUint32(at, true);
  }

  /** Returns a view, not a copy. */
  raw(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  #take(length: number): number {
    if (length > this.remaining)
      failInvariant(`tried to read ${length} bytes with ${this.remaining} remaining`);
    const at = this.#at;
    this.#at += length;
    return at;
  }
}

/** The outcome for bytes that are not a valid record. */
export function malformed(
  recordName: string,
  problem: string,
): { readonly accepted: false; readonly rejection: ConfigChangeError } {
  const message = `Invalid ${recordName}: ${problem}; restore the data from a healthy member`;
  return { accepted: false, rejection: createChangeError("malformed", message) };
}

/** The outcome for a record with an unsupported format version. */
export function unknownVersion(
  recordName: string,
  version: number,
): { readonly accepted: false; readonly rejection: ConfigChangeError } {
  const message = `Unsupported format version ${version} of ${recordName}: upgrade @octopii/raft on this node`;
  return { accepted: false, rejection: createChangeError("unknownVersion", message) };
}
