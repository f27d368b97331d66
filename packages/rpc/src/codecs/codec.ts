import { types } from "node:util";
import { allocatingKey, aString, checkArgument } from "@octopii/common";

/**
 * Converts values to and from bytes. If either function throws, the call fails with an `RpcError`.
 */
export interface Codec<T> {
  /** The result is copied before it is queued, so the codec may reuse its buffer. */
  encode(value: T): Uint8Array;
  /** `bytes` may be a view of a larger buffer. Copy any part that the result retains. */
  decode(bytes: Uint8Array): T;
}

/**
 * Returns the output of `codec` as bytes that the application cannot modify. The send queue and the
 * transport hold a payload after its handler has returned or its call has timed out. If the
 * application then reused its buffer, the peer would accept a mix of two messages.
 */
export function toOwnedBytes<T>(codec: Codec<T>, bytes: Uint8Array): Uint8Array {
  // An `encode` with `allocatingKey` returns bytes that nothing else modifies, which need no copy.
  // The caller reports a result of the wrong type.
  if (allocatingKey in codec.encode || !types.isUint8Array(bytes)) return bytes;
  // Buffer's pool makes a small copy faster than a new array.
  return Buffer.from(bytes);
}

/**
 * Sends bytes as they are. Received bytes may be a view of a larger buffer, which stays in memory
 * for as long as they do.
 */
export const bytesCodec: Codec<Uint8Array> = Object.freeze({
  encode: (value: Uint8Array) => value,
  decode: (bytes: Uint8Array) => bytes,
});

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @throws {TypeError} if `text` has an unpaired surrogate, which UTF-8 cannot represent. */
function checkWellFormed(text: string): void {
  const index = text.search(/\p{Surrogate}/u);
  if (index >= 0)
    throw new TypeError(
      `The string has an unpaired surrogate at index ${index}, which UTF-8 cannot represent. Call toWellFormed() first.`,
    );
}

/** Encodes strings as UTF-8. Throws on an unpaired surrogate and on invalid UTF-8. */
export const textCodec: Codec<string> = Object.freeze({
  encode: (value: string) => {
    checkArgument("textCodec.encode()", "value", value, aString);
    checkWellFormed(value);
    return encoder.encode(value);
  },
  decode: (bytes: Uint8Array) => decoder.decode(bytes),
});

/** Encodes no value as an empty payload. Decoding ignores the payload. */
export const voidCodec: Codec<void> = Object.freeze({
  encode: () => new Uint8Array(0),
  decode: () => undefined,
});
