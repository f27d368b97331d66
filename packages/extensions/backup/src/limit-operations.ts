import { onAbort, orAborted } from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import type { BackupDestination } from "./types.js";

const operationTimeoutMs = 60_000;

/** Ends each operation after a timeout, or when `signal` aborts. */
export function limitOperations(
  destination: BackupDestination,
  scheduler: Scheduler,
  signal: AbortSignal,
): BackupDestination {
  const timedOut = new Error(`it has not responded for ${operationTimeoutMs} ms`);
  async function limit<Result>(
    controller: AbortController,
    operation: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    signal.throwIfAborted();
    const timer = scheduler.setTimer(operationTimeoutMs, () => controller.abort(timedOut));
    const stopListening = onAbort(signal, (reason) => controller.abort(reason));
    try {
      return await orAborted(operation(controller.signal), controller.signal);
    } finally {
      timer.cancel();
      stopListening();
    }
  }
  return {
    put: (name, bytes) => limit(new AbortController(), (own) => destination.put(name, bytes, own)),
    get: (name) => limit(new AbortController(), (own) => destination.get(name, own)),
    delete: (name) => limit(new AbortController(), (own) => destination.delete(name, own)),
    async *list(folder, after) {
      const controller = new AbortController();
      const names = destination.list(folder, after, controller.signal)[Symbol.asyncIterator]();
      try {
        for (;;) {
          const next = await limit(controller, () => names.next());
          if (next.done === true) return;
          yield next.value;
        }
      } finally {
        // A listing that hangs would not return either.
        names.return?.().catch(() => undefined);
      }
    },
  };
}
