import { describeCause } from "@octopii/common";
import { createStoredCodec } from "@octopii/core/internal";
import type { Codec } from "@octopii/rpc";
import { createValueError } from "../../definition/errors.ts";

/** The limits bound the stack and the memory that decoding one value needs. */
export const valueLimits = { maxDepth: 256, maxItems: 1_000_000 } as const;
const plainCodec: Codec<unknown> = createStoredCodec(valueLimits);
const inputCodec: Codec<unknown> = createStoredCodec({ ...valueLimits, dataClasses: true });
const trustedCodec: Codec<unknown> = createStoredCodec({ trusted: true });

/**
 * Encodes a value as CBOR.
 * @param subject - Names the value in the error.
 * @throws {StoreError} `INVALID_VALUE`.
 */
export function encodeValue(
  value: unknown,
  subject = "The value",
  codec: Codec<unknown> = plainCodec,
): Uint8Array {
  try {
    return codec.encode(value);
  } catch (cause) {
    const message = `${subject} cannot be encoded: ${describeCause(cause)}.`;
    throw createValueError(message, { cause });
  }
}

/** Like {@link encodeValue}, but also accepts the DTOs that a framework builds from a request. */
export const encodeInput = (input: unknown): Uint8Array =>
  encodeValue(input, "The input", inputCodec);

/** Validates and decodes a value. The result shares no memory with `bytes`. */
export const decodeValue = (bytes: Uint8Array): unknown => plainCodec.decode(bytes);

/** Reads and decodes a row of a system table. Returns undefined if it does not exist. */
export function readValue<Value>(
  reader: { get(key: string): Uint8Array | undefined },
  rowKey: string,
): Value | undefined {
  const bytes = reader.get(rowKey);
  return bytes && (trustedCodec.decode(bytes) as Value);
}

export function isStorable(value: unknown): boolean {
  try {
    encodeValue(value);
    return true;
  } catch {
    return false;
  }
}
