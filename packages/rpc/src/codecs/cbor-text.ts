// cbor-x repairs invalid UTF-8, drops a byte order mark, renames the key `__proto__`, and keeps
// only the last value of a repeated key. These checks refuse such input (RFC 8949 §5.3). Our own
// encoder never produces it, because `toEncodable` gives those strings and keys tags of their own.
import { isUtf8 } from "node:buffer";
import { quoteStart } from "@octopii/common";

/** Up to this size, a loop over ASCII text is faster than a call of `isUtf8`. */
const maxLoopBytes = 192;
/** Up to this many keys, comparing each pair is faster than sorting their hashes. */
const maxPairedKeys = 24;
const textType = 3;
/** The first byte of a text string of 0 bytes. Lengths up to 23 are added to it. */
const emptyText = 0x60;
const protoKey = "__proto__";

/** Returns an error message unless `bytes[start, end)` decodes to text without a change. */
export function findTextProblem(bytes: Uint8Array, start: number, end: number): string | null {
  if (end - start > maxLoopBytes) return findUtf8Problem(bytes, start, end);
  let bits = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    bits |= (bytes[at] as number) | (bytes[at + 1] as number);
    bits |= (bytes[at + 2] as number) | (bytes[at + 3] as number);
  }
  for (; at < end; at++) bits |= bytes[at] as number;
  return bits < 0x80 ? null : findUtf8Problem(bytes, start, end);
}

function findUtf8Problem(bytes: Uint8Array, start: number, end: number): string | null {
  if (!isUtf8(new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start)))
    return "A CBOR text string is not valid UTF-8. Send it as a byte string.";
  const hasMark = bytes[start] === 0xef && bytes[start + 1] === 0xbb && bytes[start + 2] === 0xbf;
  return hasMark ? "A CBOR text string starts with a byte order mark. Remove it." : null;
}

/**
 * Returns an error message unless each key of one well-formed map survives decoding.
 * @param keys - From the index `from` on, the position of each key in `bytes`.
 * @param isMap - Whether the result is a `Map`. Otherwise it is an object, whose keys are strings.
 */
export function findKeyProblem(
  bytes: Uint8Array,
  keys: readonly number[],
  from: number,
  isMap: boolean,
): string | null {
  if (areDistinctShortTexts(bytes, keys, from)) return null;
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const seen = new Set<Key>();
  for (let index = from; index < keys.length; index++) {
    const value = readKey(buffer, keys[index] as number);
    if (value === null && isMap) continue;
    if (value === null)
      return "A CBOR map has a key that is neither text nor an integer. Give the map tag 259.";
    const key = isMap ? value : String(value);
    if (key === protoKey && !isMap)
      return `A CBOR map has the key "${protoKey}". Rename it, or give the map tag 259.`;
    if (seen.has(key))
      return `A CBOR map repeats the key ${quoteStart(String(key))}. Remove one of them.`;
    seen.add(key);
  }
  return null;
}

/**
 * Recognizes distinct short texts, which most keys are, without decoding them. False only means
 * that it is unsure.
 */
function areDistinctShortTexts(bytes: Uint8Array, keys: readonly number[], from: number): boolean {
  const isSmall = keys.length - from <= maxPairedKeys;
  for (let index = from; index < keys.length; index++) {
    const at = keys[index] as number;
    const length = (bytes[at] as number) - emptyText;
    if (length < 0 || length > 23) return false;
    if (length === protoKey.length && bytes[at + 1] === protoKey.charCodeAt(0)) return false;
    if (!isSmall) continue;
    for (let earlier = from; earlier < index; earlier++) {
      // The first byte holds the length, so most pairs differ there.
      const other = keys[earlier] as number;
      let same = 0;
      while (same <= length && bytes[at + same] === bytes[other + same]) same++;
      if (same > length) return false;
    }
  }
  return isSmall || haveDistinctHashes(bytes, keys, from);
}

function haveDistinctHashes(bytes: Uint8Array, keys: readonly number[], from: number): boolean {
  const hashes = new Int32Array(keys.length - from);
  for (let index = 0; index < hashes.length; index++) {
    const at = keys[from + index] as number;
    const length = (bytes[at] as number) - emptyText;
    let hash = length;
    for (let byte = at + 1; byte <= at + length; byte++)
      hash = Math.imul(hash, 0x01000193) ^ (bytes[byte] as number);
    hashes[index] = hash;
  }
  return hashes.sort().every((hash, index) => hash !== hashes[index - 1]);
}

type Key = string | number | bigint;

/** Decodes a text or an integer as cbor-x does. Returns null for any other item. */
function readKey(buffer: Buffer, at: number): Key | null {
  const type = (buffer[at] as number) >> 5;
  const info = (buffer[at] as number) & 0x1f;
  if (type > 1 && type !== textType) return null;
  const size = info < 24 ? 0 : 1 << (info - 24);
  let argument: number | bigint = info;
  if (size > 0)
    argument = size === 8 ? buffer.readBigUInt64BE(at + 1) : buffer.readUIntBE(at + 1, size);
  const start = at + 1 + size;
  if (type === textType) return buffer.toString("utf8", start, start + Number(argument));
  if (type === 0) return argument;
  return typeof argument === "bigint" ? -1n - argument : -1 - argument;
}
