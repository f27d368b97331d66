import { createFastHashBytes, hashText, readU32, writeU32 } from "@octopii/common";
import loadXxhash from "xxhash-wasm";

const hashBytes = createFastHashBytes(loadXxhash);

// LMDB has no checksums, so each stored value starts with two: a hash of the key (u32), and a hash
// of the key and the value (u32). The first lets a search check the keys that it stops at without
// hashing their values.
const headerBytes = 8;

/** Returns the bytes to store for a row. */
export function encodeRow(key: string, value: Uint8Array): Uint8Array {
  const stored = Buffer.allocUnsafe(headerBytes + value.length);
  const keyHash = hashText(0, key);
  writeU32(stored, 0, keyHash);
  writeU32(stored, 4, hashBytes(keyHash, value));
  stored.set(value, headerBytes);
  return stored;
}

/** @throws if the key is damaged. */
export function validateKey(key: string, stored: Uint8Array): void {
  if (stored.length < headerBytes || (readU32(stored, 0) | 0) !== hashText(0, key))
    throw new Error("the checksum of a key does not match");
}

/**
 * Returns a row's value, as a view of `stored`.
 * @throws if the key or the value is damaged.
 */
export function decodeRow(key: string, stored: Uint8Array): Uint8Array {
  validateKey(key, stored);
  const { buffer, byteOffset, length } = stored;
  const value = new Uint8Array(buffer, byteOffset + headerBytes, length - headerBytes);
  if ((readU32(stored, 4) | 0) === hashBytes(readU32(stored, 0) | 0, value)) return value;
  throw new Error("the checksum of a value does not match");
}
