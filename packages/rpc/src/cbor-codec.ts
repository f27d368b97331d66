import { decodeCbor } from "./cbor-decoder.js";
import { encodeCbor } from "./cbor-encoder.js";
import type { Codec } from "./codec.js";

/** Options of {@link cborCodec}. */
export interface CborCodecOptions<T> {
  /**
   * Validates a decoded value and returns it as a `T`, or throws. Default: no validation, which is
   * safe only if the peer runs the same program.
   */
  readonly check?: (value: unknown) => T;
  /** The nesting limit for objects, arrays, sets and maps: 1 to 512. Default: 64. */
  readonly maxDepth?: number;
}

/** The default of {@link CborCodecOptions.maxDepth}. */
export const defaultCborDepth = 64;

/**
 * Creates a CBOR (RFC 8949) codec that is safe on untrusted input. It preserves numbers,
 * well-formed strings, booleans, null, undefined, bigints up to 8,192 bits, plain objects, dense
 * arrays, `Date`, `Set`, `Map`, `Buffer` and typed arrays. `encode` throws a `TypeError` for any
 * other value, including instances of subclasses and objects from another realm.
 *
 * Integers beyond 32 bits are encoded as 64-bit floats. 64-bit integers from other encoders are
 * decoded as bigints. An object that is referenced twice is decoded as two equal objects.
 *
 * @throws {RangeError} if `maxDepth` is out of range.
 */
export function cborCodec<T>(options: CborCodecOptions<T> = {}): Codec<T> {
  const { check, maxDepth = defaultCborDepth } = options;
  if (!Number.isInteger(maxDepth) || maxDepth < 1 || maxDepth > 512) {
    throw new RangeError(`maxDepth must be an integer from 1 to 512, not ${String(maxDepth)}.`);
  }
  return Object.freeze({
    encode: (value: T) => encodeCbor(value, maxDepth),
    decode: (bytes: Uint8Array) => {
      const value = decodeCbor(bytes, maxDepth);
      return check === undefined ? (value as T) : check(value);
    },
  });
}
