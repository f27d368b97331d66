import { aString, checkArgument } from "@octopii/common";

/**
 * Converts values to and from bytes. If either function throws, the call fails with an `RpcError`.
 */
export interface Codec<T> {
  /** The caller takes ownership of the result, so the codec must not modify it later. */
  encode(value: T): Uint8Array;
  /** `bytes` may be a view of a larger buffer. Copy any part that the result retains. */
  decode(bytes: Uint8Array): T;
}

/**
 * Passes bytes through without copying. Do not modify bytes after sending them. Received bytes may
 * be a view of a larger buffer, so copy them to keep them.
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
