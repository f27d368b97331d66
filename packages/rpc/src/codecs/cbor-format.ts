/** The major types of RFC 8949 §3.1, as the high bits of an item's first byte. */
export const majors = {
  unsigned: 0x00,
  negative: 0x20,
  bytes: 0x40,
  text: 0x60,
  array: 0x80,
  map: 0xa0,
  tag: 0xc0,
  simple: 0xe0,
} as const;

export const tags = {
  date: 1,
  bigInteger: 2,
  negativeBigInteger: 3,
  /** A byte string without a tag is a Buffer. */
  uint8Array: 64,
  set: 258,
  map: 259,
  /** Unregistered. A string with an unpaired surrogate, which UTF-8 cannot represent. */
  utf16String: 48_016,
} as const;

/** 8,192 bits. Converting a bigint to decimal text takes more than linear time. */
export const maxBigIntegerBytes = 1_024;

/** A typed array's class, and its RFC 8746 tags for this platform's and the other byte order. */
export interface TypedArrayFormat {
  readonly Class: { new (buffer: ArrayBuffer): object; readonly BYTES_PER_ELEMENT: number };
  readonly tag: number;
  readonly swappedTag: number;
}

const isLittleEndian = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;

export const typedArrayFormats: readonly TypedArrayFormat[] = (
  [
    [Uint8Array, 64, 64],
    [Uint8ClampedArray, 68, 68],
    [Int8Array, 72, 72],
    [Uint16Array, 65, 69],
    [Uint32Array, 66, 70],
    [BigUint64Array, 67, 71],
    [Int16Array, 73, 77],
    [Int32Array, 74, 78],
    [BigInt64Array, 75, 79],
    [Float32Array, 81, 85],
    [Float64Array, 82, 86],
  ] as const
).map(([Class, big, little]) =>
  isLittleEndian
    ? { Class, tag: little, swappedTag: big }
    : { Class, tag: big, swappedTag: little },
);

export const describeTooManyItems = (maxItems: number): string =>
  `The CBOR message has more than ${maxItems} items (maxItems). Split it.`;
