// V8 counts buffers as growth of the heap until it has collected them. With a small heap, every 10
// to 20 MB of them start a full collection. A buffer that is freed at once does not count. It is
// detached and not reused, so a view that outlives it is empty and never shows other data.

/** Freeing a smaller buffer costs more than collecting it. */
const minFreedBytes = 8 * 1024;
/** Registered globally, because each package bundles its own copy of this module. */
const freeable: unique symbol = Symbol.for("octopii.freeable");
type MarkedBuffer = ArrayBufferLike & { [freeable]?: true };

const fillsLargeBuffer = (bytes: Uint8Array): boolean =>
  bytes.length >= minFreedBytes && bytes.length === bytes.buffer.byteLength;

/**
 * Frees the buffer of `bytes` if it is large and `bytes` fill it. The caller must be its only
 * owner.
 */
export function freeBytes(bytes: Uint8Array): void {
  // Most calls are for small writes, which this comparison spares a second call.
  if (bytes.length < minFreedBytes) return;
  if (fillsLargeBuffer(bytes)) (bytes.buffer as ArrayBuffer).transfer(0);
}

/**
 * Declares that a reader that gets all of `bytes` is their only owner, and may free them.
 * @returns false if {@link freeBytes} would leave them alone anyway.
 */
export function markFreeable(bytes: Uint8Array): boolean {
  if (!fillsLargeBuffer(bytes)) return false;
  (bytes.buffer as MarkedBuffer)[freeable] = true;
  return true;
}

/** Frees received bytes, unless they lack the mark. The sender may then still be using them. */
export function freeIfMarked(bytes: Uint8Array): void {
  if (fillsLargeBuffer(bytes) && freeable in bytes.buffer) freeBytes(bytes);
}
