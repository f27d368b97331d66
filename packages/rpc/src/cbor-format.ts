// Constants of CBOR (RFC 8949) that the encoder and the decoder share.

export const majorTypes = {
  unsigned: 0,
  negative: 1,
  bytes: 2,
  text: 3,
  array: 4,
  map: 5,
  tag: 6,
  simple: 7,
} as const;

/** A plain byte string is a `Uint8Array`, so the RFC 8746 tag for bytes marks a `Buffer`. */
export const tags = {
  date: 1,
  bigint: 2,
  negativeBigint: 3,
  buffer: 64,
  set: 258,
  map: 259,
} as const;

/** 8,192 bits. Bounds the cost of converting a peer's bigint. */
export const maxBigintBytes = 1_024;

/** The constructor of a typed array. */
export interface TypedArrayClass {
  new (buffer: ArrayBuffer): ArrayBufferView;
  readonly BYTES_PER_ELEMENT: number;
  readonly prototype: object;
}

/** Typed arrays by their little-endian tag (RFC 8746 §2). */
export const typedArrayClasses: ReadonlyMap<number, TypedArrayClass> = new Map<
  number,
  TypedArrayClass
>([
  [68, Uint8ClampedArray],
  [69, Uint16Array],
  [70, Uint32Array],
  [71, BigUint64Array],
  [72, Int8Array],
  [77, Int16Array],
  [78, Int32Array],
  [79, BigInt64Array],
  [85, Float32Array],
  [86, Float64Array],
]);

/** The byte order of typed arrays on this machine. */
export const isHostLittleEndian: boolean = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;

/** Reverses the byte order of each element, in place. */
export function swapBytes(bytes: Uint8Array, elementBytes: number): void {
  for (let at = 0; at < bytes.length; at += elementBytes)
    bytes.subarray(at, at + elementBytes).reverse();
}
