// V8 counts buffers as growth of the heap until it has collected them. With a small heap, every 10
// to 20 MB of them start a full collection. A buffer that is freed at once does not count. It is
// detached and not reused, so a view that outlives it is empty and never shows other data.

/** Freeing a smaller buffer costs more than collecting it. */
export const minFreedBytes: number = 8 * 1024;

/**
 * Frees the buffer of `bytes` if it is large and `bytes` fill it. The caller must be its only
 * owner.
 */
export function freeBytes(bytes: Uint8Array): void {
  // Most calls are for small writes, and reading the `buffer` of a tiny array would allocate one.
  if (bytes.length < minFreedBytes) return;
  if (bytes.length === bytes.buffer.byteLength) freeBuffer(bytes.buffer);
}

/** Frees a whole buffer, which empties every view of it. The caller must be its only owner. */
export function freeBuffer(buffer: ArrayBufferLike): void {
  try {
    (buffer as ArrayBuffer).transfer(0);
  } catch {
    // The buffer is already freed, or it cannot be detached, like the pool of `Buffer`.
  }
}

/** Returns an array that fills its buffer. It is not zeroed, so the caller must set every byte. */
export function allocateBytes(length: number): Uint8Array {
  if (length < minFreedBytes) return new Uint8Array(length);
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length);
}

/** Returns a copy that fills its buffer, so that {@link freeBytes} can free it. */
export function copyToOwnBuffer(bytes: Uint8Array): Uint8Array {
  const copy = allocateBytes(bytes.length);
  copy.set(bytes);
  return copy;
}
