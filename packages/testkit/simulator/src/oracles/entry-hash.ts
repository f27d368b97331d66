import { crc32 } from "node:zlib";
import type { Entry } from "@octopii/raft";

const kindWords = { command: 1, noop: 2, configuration: 3, bootstrap: 4 } as const;
/** From this length on, zlib's CRC is faster than hashing in JavaScript. */
const nativeFromBytes = 256;

/**
 * Returns a 53-bit hash of an entry and all its predecessors. Equal hashes mean equal log prefixes.
 */
export function chainHash(previous: number, entry: Entry): number {
  const content = hashBytes(entry.data);
  const low = mix(mix(mix(previous >>> 0, entry.index), kindWords[entry.kind]), content);
  const high = mix(mix(mix((previous / 2 ** 32) >>> 0, entry.term), entry.data.length), low);
  return (high & 0x1fffff) * 2 ** 32 + (low >>> 0);
}

/**
 * Returns a 32-bit hash. It must be fast, because each replica hashes each entry when it is
 * appended, applied and read from disk.
 */
export function hashBytes(data: Uint8Array): number {
  if (data.length >= nativeFromBytes) return crc32(data) | 0;
  let hash = mix(1, data.length);
  for (let at = 0; at < data.length; at += 4) hash = mix(hash, wordAt(data, at));
  return hash;
}

/** Reads a little-endian word, padded with zeros past the end. */
function wordAt(data: Uint8Array, at: number): number {
  return (
    (data[at] ?? 0) |
    ((data[at + 1] ?? 0) << 8) |
    ((data[at + 2] ?? 0) << 16) |
    ((data[at + 3] ?? 0) << 24)
  );
}

function mix(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}
