import { endOfKeys, maxKeyBytes } from "./keys.ts";

// Entries and snapshots encode a row as: key length (u16), value length (u32), key, value. A CBOR
// value is never empty, so a length of 0 marks a deletion.

/** A new value for a row key, or its deletion if `value` is undefined. */
export interface Write {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

export const rowHeaderBytes = 6;

export const measureRow = ({ key, value }: Write): number =>
  rowHeaderBytes + key.length + (value?.length ?? 0);

/** Returns the size of the encoded row whose header is at `at`. */
export const measureRowAt = (buffer: Buffer, at: number): number =>
  rowHeaderBytes + buffer.readUInt16BE(at) + buffer.readUInt32BE(at + 2);

/** Returns the offset after the row. */
export function writeRow(buffer: Buffer, start: number, { key, value }: Write): number {
  buffer.writeUInt16BE(key.length, start);
  let at = buffer.writeUInt32BE(value?.length ?? 0, start + 2);
  // Copy short keys in a loop: calling `buffer.write` costs as much as copying 32 characters.
  if (key.length > 32) at += buffer.write(key, at, "latin1");
  else for (let i = 0; i < key.length; i++) buffer[at++] = key.charCodeAt(i);
  if (value !== undefined) buffer.set(value, at);
  return at + (value?.length ?? 0);
}

/**
 * Reads a row. Its value is a view of `buffer`.
 * @throws {RangeError} if the row is truncated or its key is invalid.
 */
export function readRow(buffer: Buffer, at: number): Write {
  const keyStart = at + rowHeaderBytes;
  const keyEnd = keyStart + buffer.readUInt16BE(at);
  const length = buffer.readUInt32BE(at + 2);
  if (keyEnd + length > buffer.length) throw new RangeError("a row is truncated");
  const key = buffer.toString("latin1", keyStart, keyEnd);
  if (key.length > maxKeyBytes || key.indexOf("\0") < 1 || key >= endOfKeys)
    throw new RangeError("a row key is invalid");
  if (length === 0) return { key, value: undefined };
  return { key, value: new Uint8Array(buffer.buffer, buffer.byteOffset + keyEnd, length) };
}

/** Returns a Buffer that shares the memory of `bytes`. */
export const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
