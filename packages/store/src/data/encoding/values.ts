import { describeCause } from "@octopii/common";
import { type Codec, cborCodec } from "@octopii/rpc";
import { StoreError } from "../../definition/errors.js";

/** The limits bound the stack and the memory that decoding one value needs. */
const codec: Codec<unknown> = cborCodec({ maxDepth: 256, maxItems: 1_000_000 });

/**
 * Encodes a value as CBOR.
 * @param subject - Names the value in the error.
 * @throws {StoreError} `INVALID_VALUE`.
 */
export function encodeValue(value: unknown, subject = "The value"): Uint8Array {
  try {
    return codec.encode(value);
  } catch (cause) {
    const message = `${subject} cannot be encoded: ${describeCause(cause)}.`;
    throw new StoreError("OCTOPII_STORE_INVALID_VALUE", message, { cause });
  }
}

/** Decodes a value. The result shares no memory with `bytes`. */
export const decodeValue = (bytes: Uint8Array): unknown => codec.decode(bytes);

/** Reads and decodes a row. Returns undefined if it does not exist. */
export function readValue<Value>(
  reader: { get(key: string): Uint8Array | undefined },
  rowKey: string,
): Value | undefined {
  const bytes = reader.get(rowKey);
  return bytes && (decodeValue(bytes) as Value);
}
