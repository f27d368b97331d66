import { readU32, toDataView, writeU32 } from "@octopii/common";
import { validateBytes } from "../../types/errors.js";

/**
 * A command or query of the key-value store. Encoded little-endian as `version u8, operation u8,
 * key length u32, UTF-8 key, value`. The result of a `get` is `found u8, value`.
 */
export type KeyValueRequest =
  | { readonly operation: "put"; readonly key: string; readonly value: Uint8Array }
  | { readonly operation: "delete"; readonly key: string }
  | { readonly operation: "get"; readonly key: string }
  | { readonly operation: "keys"; readonly key: string };

const formatVersion = 1;
const headerBytes = 6;
/** The array index is the encoded value, so only append to this list. */
const operations: readonly KeyValueRequest["operation"][] = ["put", "delete", "get", "keys"];
const empty = new Uint8Array(0);
const encoder = new TextEncoder();
/** Keeps a byte order mark, or two different keys would decode to the same string. */
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function encodeKeyValueRequest(request: KeyValueRequest): Uint8Array {
  // The encoder would coerce any other value to a string and store it under an unintended key.
  if (typeof request.key !== "string")
    throw new TypeError(`The key must be a string, got ${typeof request.key}.`);
  if (/\p{Surrogate}/u.test(request.key)) {
    throw new TypeError("The key contains a lone surrogate, which cannot be encoded as UTF-8.");
  }
  const key = encoder.encode(request.key);
  const value = request.operation === "put" ? request.value : empty;
  const invalid = validateBytes("The value", value);
  if (invalid !== null) throw invalid;
  const bytes = new Uint8Array(headerBytes + key.length + value.length);
  bytes[0] = formatVersion;
  bytes[1] = operations.indexOf(request.operation);
  writeU32(bytes, 2, key.length);
  bytes.set(key, headerBytes);
  bytes.set(value, headerBytes + key.length);
  return bytes;
}

/** Returns the request, or an error message if it is invalid. The value is a view of `bytes`. */
export function decodeKeyValueRequest(bytes: Uint8Array): KeyValueRequest | string {
  if (bytes.length < headerBytes)
    return `A key-value request must be at least ${headerBytes} bytes, got ${bytes.length}.`;
  if (bytes[0] !== formatVersion)
    return `The key-value request has format ${String(bytes[0])}, but this store reads format ${formatVersion}.`;
  const operation = operations[bytes[1] as number];
  if (operation === undefined) return `Key-value operation ${String(bytes[1])} is unknown.`;
  const keyEnd = headerBytes + readU32(bytes, 2);
  if (keyEnd > bytes.length) return "The key of a key-value request is longer than the request.";
  const key = decodeText(bytes.subarray(headerBytes, keyEnd));
  if (key === null) return "The key of a key-value request is not valid UTF-8.";
  if (operation === "put") return { operation, key, value: bytes.subarray(keyEnd) };
  return keyEnd === bytes.length
    ? { operation, key }
    : `A ${operation} request must not have a value.`;
}

function decodeText(bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

/** Encodes the result of a `get`. */
export function encodeFound(value: Uint8Array | undefined): Uint8Array {
  if (value === undefined) return new Uint8Array([0]);
  const bytes = new Uint8Array(1 + value.length);
  bytes[0] = 1;
  bytes.set(value, 1);
  return bytes;
}

export function decodeFound(bytes: Uint8Array): Uint8Array | null {
  return bytes[0] === 1 ? bytes.subarray(1) : null;
}

/** Encodes each key with a u32 length prefix. */
export function encodeKeys(keys: readonly string[]): Uint8Array {
  const encoded = keys.map((key) => encoder.encode(key));
  const bytes = new Uint8Array(encoded.reduce((sum, key) => sum + 4 + key.length, 0));
  const view = new DataView(bytes.buffer);
  let position = 0;
  for (const key of encoded) {
    view.setUint32(position, key.length, true);
    bytes.set(key, position + 4);
    position += 4 + key.length;
  }
  return bytes;
}

export function decodeKeys(bytes: Uint8Array): string[] {
  const view = toDataView(bytes);
  const keys: string[] = [];
  for (let position = 0; position < bytes.length; ) {
    const length = view.getUint32(position, true);
    keys.push(decoder.decode(bytes.subarray(position + 4, position + 4 + length)));
    position += 4 + length;
  }
  return keys;
}
