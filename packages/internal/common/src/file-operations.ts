/*
 * A process that exits without closing its logs should release their locks, because another host
 * cannot prove that the owner has ended. But other threads still write during the exit, and a later
 * `exit` listener can start a write. Either could damage the files of the next owner. Each change
 * to a locked directory is therefore counted here. The locks are released only if none is pending,
 * and none starts afterwards.
 */
import { shareAcrossCopies } from "./share-across-copies.ts";

const operations = /* @__PURE__ */ shareAcrossCopies("fileOperations.v1", () => ({
  pending: 0,
  isStopped: false,
}));

function onSettled(): void {
  operations.pending--;
}

/**
 * Runs an operation that changes files, and returns its promise. After {@link stopFileOperations}
 * it does not run and never settles, like other asynchronous work of an exiting process.
 */
export function trackFileOperation<T>(start: () => Promise<T>): Promise<T> {
  if (operations.isStopped) return new Promise(() => undefined);
  const result = start();
  operations.pending++;
  result.then(onSettled, onSettled);
  return result;
}

/**
 * Like {@link trackFileOperation}, for an operation with a callback. It creates one promise instead
 * of two, which every write of a log would pay for.
 * @param start - Either throws, or calls `done` once.
 */
export function trackFileCallback(start: (done: (error?: Error) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    if (operations.isStopped) return;
    start((error) => {
      operations.pending--;
      if (error === undefined) resolve();
      else reject(error);
    });
    operations.pending++;
  });
}

/**
 * Prevents all further file operations of this thread. Only an `exit` listener may call it.
 * @returns False if one is pending. Nothing is stopped then.
 */
export function stopFileOperations(): boolean {
  if (operations.pending === 0) operations.isStopped = true;
  return operations.isStopped;
}
