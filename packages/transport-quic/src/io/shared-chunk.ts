import { markAsUntransferable } from "node:worker_threads";

/**
 * Allocates memory that is split among several owners. It is untransferable, so that posting one
 * part to a worker does not detach the others.
 */
export function allocateShared(length: number): Uint8Array {
  const chunk = new Uint8Array(length);
  markAsUntransferable(chunk.buffer);
  return chunk;
}
