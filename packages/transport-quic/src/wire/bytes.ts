/**
 * Writes a QUIC variable-length integer (RFC 9000 §16) and returns the offset after it. `value`
 * must be a safe integer.
 */
export function writeVarint(out: Uint8Array, offset: number, value: number): number {
  // The two highest bits select a length of 1, 2, 4 or 8 bytes.
  const prefix = value < 2 ** 6 ? 0 : value < 2 ** 14 ? 1 : value < 2 ** 30 ? 2 : 3;
  const end = offset + (1 << prefix);
  let rest = value;
  for (let at = end - 1; at > offset; at -= 1) {
    out[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  out[offset] = (prefix << 6) | rest;
  return end;
}

/** The largest encoding of a variable-length integer. */
export const maxVarintBytes = 8;

/** Encodes a type byte that is followed by variable-length integers. */
export function encodeMessage(type: number, ...values: number[]): Uint8Array {
  const out = new Uint8Array(1 + values.length * maxVarintBytes);
  out[0] = type;
  let end = 1;
  for (const value of values) end = writeVarint(out, end, value);
  return out.subarray(0, end);
}

/**
 * Reads bytes sequentially. Reading past the end sets `failed` and returns 0 or an empty view, so
 * callers check only once.
 */
export class Reader {
  readonly bytes: Uint8Array;
  offset = 0;
  failed = false;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  byte(): number {
    const value = this.bytes[this.offset];
    if (value === undefined) {
      this.failed = true;
      return 0;
    }
    this.offset += 1;
    return value;
  }

  /** Big-endian, up to 6 bytes. */
  unsigned(length: number): number {
    let value = 0;
    for (let i = 0; i < length; i += 1) value = value * 256 + this.byte();
    return value;
  }

  /** Also sets `failed` if the value is not a safe integer. */
  varint(): number {
    const first = this.byte();
    const length = 1 << (first >>> 6);
    let value = first & 0x3f;
    for (let i = 1; i < length; i += 1) value = value * 256 + this.byte();
    if (!Number.isSafeInteger(value)) this.failed = true;
    return value;
  }

  /** A view of the next `length` bytes. */
  view(length: number): Uint8Array {
    if (this.failed || this.offset + length > this.bytes.length) {
      this.failed = true;
      return this.bytes.subarray(0, 0);
    }
    this.offset += length;
    return this.bytes.subarray(this.offset - length, this.offset);
  }
}
