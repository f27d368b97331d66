import { readU32 } from "./bytes.ts";

/**
 * Adds a 32-bit word to a hash, with the round function of MurmurHash3. It is a bijection of
 * `hash`, so two hashes that differ still differ after the same input. Most inputs are a few
 * bytes, for which a call into WebAssembly would cost more than this hash. It detects mistakes, not
 * attacks.
 */
export function hashWord(hash: number, word: number): number {
  const scrambled = Math.imul(word, 0xcc9e2d51);
  const mixed = hash ^ Math.imul((scrambled << 15) | (scrambled >>> 17), 0x1b873593);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}

/** Below this length, creating a DataView costs more than it saves. */
const minStripedBytes = 64;
/** From this length on, a call into WebAssembly is faster than JavaScript. */
const minCompiledBytes = 96;
/** The initial memory of xxhash-wasm, which would grow to its largest input and never shrink. */
const sliceBytes = 64 * 1024;
// The constants of xxHash32.
const prime1 = 0x9e3779b1 | 0;
const prime2 = 0x85ebca77 | 0;
const prime3 = 0xc2b2ae3d | 0;
const prime4 = 0x27d4eb2f;
const prime5 = 0x165667b1;

type Xxhash32 = (bytes: Uint8Array, seed: number) => number;

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

const mixLane = (lane: number, word: number): number =>
  Math.imul(rotate((lane + Math.imul(word, prime2)) | 0, 13), prime1);

/** Equals xxHash32, except that it uses no stripes below `minStripedBytes`. */
function hashSlice(bytes: Uint8Array, seed: number): number {
  const end = bytes.length;
  let hash = (seed + prime5) | 0;
  let at = 0;
  if (end >= minStripedBytes) {
    const view = new DataView(bytes.buffer, bytes.byteOffset, end);
    let a = (seed + prime1 + prime2) | 0;
    let b = (seed + prime2) | 0;
    let c = seed | 0;
    let d = (seed - prime1) | 0;
    for (; at + 16 <= end; at += 16) {
      a = mixLane(a, view.getInt32(at, true));
      b = mixLane(b, view.getInt32(at + 4, true));
      c = mixLane(c, view.getInt32(at + 8, true));
      d = mixLane(d, view.getInt32(at + 12, true));
    }
    hash = (rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18)) | 0;
  }
  hash = (hash + end) | 0;
  for (; at + 4 <= end; at += 4)
    hash = Math.imul(rotate((hash + Math.imul(readU32(bytes, at), prime3)) | 0, 17), prime4);
  for (; at < end; at++)
    hash = Math.imul(rotate((hash + Math.imul(bytes[at] as number, prime5)) | 0, 11), prime1);
  hash = Math.imul(hash ^ (hash >>> 15), prime2);
  hash = Math.imul(hash ^ (hash >>> 13), prime3);
  return hash ^ (hash >>> 16);
}

/**
 * Adds `bytes` to a hash. The result does not depend on the platform's byte order, on the alignment
 * of `bytes`, or on whether a compiled xxHash32 is given.
 */
export function hashBytes(seed: number, bytes: Uint8Array, compiled: Xxhash32 = hashSlice): number {
  if (bytes.length < minCompiledBytes) return hashSlice(bytes, seed);
  if (bytes.length <= sliceBytes) return compiled(bytes, seed) | 0;
  let hash = seed;
  for (let at = 0; at < bytes.length; at += sliceBytes)
    hash = hashBytes(hash, bytes.subarray(at, at + sliceBytes), compiled);
  return hash;
}

/**
 * Returns a {@link hashBytes} that switches to WebAssembly once its first call has loaded it.
 * @param load - The default export of xxhash-wasm, on which most users of this module do not
 *   depend.
 */
export function createFastHashBytes(
  load: () => Promise<{ readonly h32Raw: Xxhash32 }>,
): (seed: number, bytes: Uint8Array) => number {
  let compiled: Xxhash32 | undefined;
  return (seed, bytes) => {
    if (compiled === undefined) {
      compiled = hashSlice;
      // If loading fails, the results are the same.
      load()
        .then(({ h32Raw }) => {
          compiled = h32Raw;
        })
        .catch(() => undefined);
    }
    return hashBytes(seed, bytes, compiled);
  };
}

/** Adds a string to a hash. The negative length distinguishes it from bytes. */
export function hashText(seed: number, text: string): number {
  const { length } = text;
  let hash = seed;
  for (let at = 0; at < length; at++) {
    // V8 has many representations of strings, so looking up the method on each one is slow.
    hash = (hash + Math.imul(String.prototype.charCodeAt.call(text, at), prime2)) | 0;
    hash = Math.imul((hash << 13) | (hash >>> 19), prime1);
  }
  return hashWord(hash, ~length);
}

/** Returns the 32-bit FNV-1a hash of a string. Never returns 0. */
export function hashFnv1a(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0 || 1;
}
