import { findBytesError, readU32, writeU32 } from "@octopii/common";

/**
 * A command or query of the key-value store. Encoded little-endian as `version u8, operation u8,
 * key length u32, UTF-8 key, value`. The value of `keys` is `limit u32, has cursor u8, UTF-8
 * cursor`. The result of a `get` is `found u8, value`.
 */
export type KeyValueRequest =
  | { readonly operation: "put"; readonly key: string; readonly value: Uint8Array }
  | { readonly operation: "delete"; readonly key: string }
  | { readonly operation: "get"; readonly key: string }
  | KeysRequest;

/** Requests up to `limit` keys that start with `key` and sort after `after`. */
export interface KeysRequest {
  readonly operation: "keys";
  readonly key: string;
  readonly after: string | null;
  readonly limit: number;
}

/** One page of a key listing. */
export interface KeyPage {
  /** The keys, sorted by UTF-16 code unit. */
  readonly keys: string[];
  /** The `cursor` option for the next page, or undefined if this page is the last. */
  readonly cursor: string | undefined;
}

/** The name of the state machine that `keyValueStore()` creates. */
export const keyValueStoreName = "octopii.kv";

const formatVersion = 1;
const headerBytes = 6;
const rangeHeaderBytes = 5;
/** The array index is the encoded value, so only append to this list. */
const operations: readonly KeyValueRequest["operation"][] = ["put", "delete", "get", "keys"];
const empty = new Uint8Array(0);
const encoder = new TextEncoder();
/** Keeps a byte order mark, or two different keys would decode to the same string. */
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function encodeKeyValueRequest(request: KeyValueRequest): Uint8Array {
  const key = encodeText("The key", request.key);
  let value: Uint8Array = empty;
  if (request.operation === "put") value = request.value;
  else if (request.operation === "keys") value = encodeRange(request);
  const invalid = findBytesError("The value", value);
  if (invalid !== null) throw invalid;
  const bytes = new Uint8Array(headerBytes + key.length + value.length);
  bytes[0] = formatVersion;
  bytes[1] = operations.indexOf(request.operation);
  writeU32(bytes, 2, key.length);
  bytes.set(key, headerBytes);
  bytes.set(value, headerBytes + key.length);
  return bytes;
}

function encodeText(what: string, text: string): Uint8Array {
  // The encoder would coerce any other value to a string and store it under an unintended key.
  if (typeof text !== "string")
    throw new TypeError(`${what} must be a string, got ${typeof text}.`);
  if (/\p{Surrogate}/u.test(text))
    throw new TypeError(`${what} contains a lone surrogate, which cannot be encoded as UTF-8.`);
  return encoder.encode(text);
}

function encodeRange({ after, limit }: KeysRequest): Uint8Array {
  if (!Number.isInteger(limit) || limit < 1)
    throw new RangeError(`limit must be an integer of at least 1, got ${String(limit)}.`);
  const cursor = after === null ? empty : encodeText("The cursor option", after);
  const bytes = new Uint8Array(rangeHeaderBytes + cursor.length);
  writeU32(bytes, 0, Math.min(limit, 0xffff_ffff));
  bytes[4] = after === null ? 0 : 1;
  bytes.set(cursor, rangeHeaderBytes);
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
  if (operation === "keys") return decodeRange(key, bytes.subarray(keyEnd));
  return keyEnd === bytes.length
    ? { operation, key }
    : `A ${operation} request must not have a value.`;
}

function decodeRange(key: string, bytes: Uint8Array): KeysRequest | string {
  const after = decodeText(bytes.subarray(rangeHeaderBytes));
  if (bytes.length < rangeHeaderBytes || after === null || readU32(bytes, 0) === 0)
    return "A keys request must have a limit of at least 1 and a cursor in UTF-8.";
  return { operation: "keys", key, after: bytes[4] === 1 ? after : null, limit: readU32(bytes, 0) };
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

/**
 * A page ends with the key that reaches this size. A response may exceed `maxEntryBytes` by more
 * than this, so a page always fits in one.
 */
const maxPageBytes = 30 * 1024;

/**
 * Encodes the first page of `keys` as `has more u8`, then each key with a u32 length prefix. Reads
 * at most one key beyond the page.
 */
export function encodeKeyPage(keys: Iterable<string>, limit: number): Uint8Array {
  const page: string[] = [];
  let size = 1;
  let hasMore = false;
  for (const key of keys) {
    hasMore = page.length === limit || size >= maxPageBytes;
    if (hasMore) break;
    page.push(key);
    size += 4 + Buffer.byteLength(key);
  }
  const bytes = new Uint8Array(size);
  bytes[0] = hasMore ? 1 : 0;
  let position = 1;
  for (const key of page) {
    const { written } = encoder.encodeInto(key, bytes.subarray(position + 4));
    writeU32(bytes, position, written);
    position += 4 + written;
  }
  return bytes;
}

export function decodeKeyPage(bytes: Uint8Array): KeyPage {
  const keys: string[] = [];
  for (let position = 1; position < bytes.length;) {
    const length = readU32(bytes, position);
    keys.push(decoder.decode(bytes.subarray(position + 4, position + 4 + length)));
    position += 4 + length;
  }
  return { keys, cursor: bytes[0] === 1 ? keys.at(-1) : undefined };
}
