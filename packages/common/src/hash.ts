import { readU32 } from "./bytes.js";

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

/** Adds the length of `bytes` and up to `maxBytes` of its content to a hash. */
export function hashBytes(
  seed: number,
  bytes: Uint8Array,
  maxBytes: number = bytes.length,
): number {
  const end = Math.min(bytes.length, maxBytes);
  let hash = hashWord(seed, bytes.length);
  let at = 0;
  for (; at + 4 <= end; at += 4) hash = hashWord(hash, readU32(bytes, at));
  for (; at < end; at++) hash = hashWord(hash, bytes[at] as number);
  return hash;
}

/** Adds a string to a hash. The negative length distinguishes it from bytes. */
export function hashText(seed: number, text: string): number {
  let hash = hashWord(seed, ~text.length);
  for (let at = 0; at < text.length; at++) hash = hashWord(hash, text.charCodeAt(at));
  return hash;
}
