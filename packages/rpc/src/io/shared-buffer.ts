import { markAsUntransferable } from "node:worker_threads";

/** Makes `buffer` untransferable, so that posting one view to a worker cannot empty the others. */
export function markShared(buffer: ArrayBufferLike): void {
  // Bun implements only a part of `node:worker_threads`.
  if (process.versions.bun === undefined) markAsUntransferable(buffer);
}
