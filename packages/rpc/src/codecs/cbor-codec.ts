import { aFunction, aUint8Array, checkArgument, checkOptions, integer } from "@octopii/common";
import { CborDecoder } from "./cbor-decoder.js";
import { CborEncoder } from "./cbor-encoder.js";
import type { Codec } from "./codec.js";

/** Options of {@link cborCodec}. */
export interface CborCodecOptions<T> {
  /**
   * Validates a decoded value and returns it as a `T`, or throws. Default: no validation, which is
   * safe only if the peer runs the same program.
   */
  readonly check?: (value: unknown) => T;
  /** The nesting limit for arrays, maps and tags: 1 to 512. Default: 64. */
  readonly maxDepth?: number;
  /**
   * The limit on the values in one message, counting keys, containers and tags. It bounds memory:
   * one byte of input can decode to an object of about 200 bytes. Default: 250,000.
   */
  readonly maxItems?: number;
}

/** The default of {@link CborCodecOptions.maxDepth}. */
export const defaultCborDepth = 64;
const defaultMaxItems = 250_000;

/**
 * Encodes a value as CBOR.
 * @throws {TypeError} if the value is not plain data, or exceeds a limit.
 */
export function encodeCbor(
  value: unknown,
  maxDepth: number,
  maxItems: number = defaultMaxItems,
): Uint8Array {
  return new CborEncoder(maxDepth, maxItems).encode(value);
}

/**
 * Validates and decodes CBOR.
 * @throws {RpcError} `OCTOPII_RPC_INVALID_ARGUMENT` unless `bytes` is exactly one supported item.
 *   The outcome is `unknown`: a handler may decode something after a side effect, and `failed`
 *   would let its caller retry.
 */
export function decodeCbor(
  bytes: Uint8Array,
  maxDepth: number,
  maxItems: number = defaultMaxItems,
): unknown {
  return new CborDecoder(bytes, maxDepth, maxItems).decode();
}

/**
 * Creates a CBOR (RFC 8949) codec that is safe on untrusted input. It supports numbers, strings,
 * booleans, null, undefined, arrays, plain objects, bigints up to 8,192 bits, dates, sets,
 * maps, buffers and typed arrays. `encode` throws a `TypeError` for anything else, such as a class
 * instance. Like JSON, it sends only an object's own enumerable string keys and an array's
 * elements, and sends negative zero as zero.
 *
 * Integers above 2^32 are encoded as 64-bit floats, which are exact up to 2^53. 64-bit integers
 * from other encoders are decoded as bigints.
 */
export function cborCodec<T>(options: CborCodecOptions<T> = {}): Codec<T> {
  checkOptions("cborCodec()", options, {
    check: aFunction,
    maxDepth: integer(1, 512),
    maxItems: integer(1),
  });
  const { check, maxDepth = defaultCborDepth, maxItems } = options;

  return Object.freeze({
    encode: (value: T) => encodeCbor(value, maxDepth, maxItems),
    decode: (bytes: Uint8Array) => {
      checkArgument("decode()", "bytes", bytes, aUint8Array);
      const value = decodeCbor(bytes, maxDepth, maxItems);
      return check === undefined ? (value as T) : check(value);
    },
  });
}
