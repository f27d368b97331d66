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
// The multipliers of xxHash32's round function.
const prime1 = 0x9e3779b1 | 0;
const prime2 = 0x85ebca77 | 0;

/**
 * Adds the length of `bytes` and up to `maxBytes` of its content to a hash. The result does not
 * depend on the platform's byte order or on the alignment of `bytes`.
 */
export function hashBytes(
  seed: number,
  bytes: Uint8Array,
  maxBytes: number = bytes.length,
): number {
  const end = Math.min(bytes.length, maxBytes);
  let hash = seed;
  let at = 0;
  if (end >= minStripedBytes) {
    // Four independent lanes let the processor overlap their multiplications.
    const view = new DataView(bytes.buffer, bytes.byteOffset, end);
    let a = seed;
    let b = 2;
    let c = 3;
    let d = 4;
    for (; at + 16 <= end; at += 16) {
      a = (a + Math.imul(view.getInt32(at, true), prime2)) | 0;
      b = (b + Math.imul(view.getInt32(at + 4, true), prime2)) | 0;
      c = (c + Math.imul(view.getInt32(at + 8, true), prime2)) | 0;
      d = (d + Math.imul(view.getInt32(at + 12, true), prime2)) | 0;
      a = Math.imul((a << 13) | (a >>> 19), prime1);
      b = Math.imul((b << 13) | (b >>> 19), prime1);
      c = Math.imul((c << 13) | (c >>> 19), prime1);
      d = Math.imul((d << 13) | (d >>> 19), prime1);
    }
    // Each step is a bijection, so a difference in one lane remains.
    const lanes = Math.imul(Math.imul(Math.imul(a, prime1) ^ b, prime1) ^ c, prime1) ^ d;
    hash = hashWord(0, lanes);
  }
  for (; at < end; at++) {
    hash = (hash + Math.imul(bytes[at] as number, prime2)) | 0;
    hash = Math.imul((hash << 13) | (hash >>> 19), prime1);
  }
  return hashWord(hash, bytes.length);
}

/** Adds a string to a hash. The negative length distinguishes it from bytes. */
export function hashText(seed: number, text: string): number {
  let hash = seed;
  for (let at = 0; at < text.length; at++) {
    hash = (hash + Math.imul(text.charCodeAt(at), prime2)) | 0;
    hash = Math.imul((hash << 13) | (hash >>> 19), prime1);
  }
  return hashWord(hash, ~text.length);
}
