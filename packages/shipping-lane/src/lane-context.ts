import type { RateLimit } from "@octopii/common";
import { isThenable, onAbort, toAbortError } from "@octopii/common";
import type { ResolvedDependencies } from "./dependencies.ts";
import { createClosedError } from "./errors.ts";
import type { ShippingLaneConfig } from "./options.ts";
import type { OnProgress } from "./transfer.ts";

/** What all transfers of a lane share. */
export interface LaneContext extends ResolvedDependencies {
  readonly config: ShippingLaneConfig;
  /** The limit for all outgoing transfers together. */
  readonly rates: readonly RateLimit[];
  /** Aborts when the lane closes. */
  readonly closing: AbortSignal;
  /** Called whenever an incoming stream sends or receives bytes, and while its handler works. */
  readonly onActivity: () => void;
}

/** Runs `work` with a signal that aborts when the caller's does or the lane closes. */
export async function withSignal<Value>(
  { closing }: LaneContext,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  if (signal?.aborted) throw toAbortError(signal.reason);
  if (closing.aborted) throw createClosedError();
  const controller = new AbortController();
  const unsubscribes = [
    onAbort(signal, (reason) => controller.abort(toAbortError(reason))),
    onAbort(closing, (reason) => controller.abort(reason)),
  ];
  try {
    return await work(controller.signal);
  } finally {
    for (const unsubscribe of unsubscribes) unsubscribe();
  }
}

/** Wraps a user's callback so that its exceptions are logged. */
export function guardCallback({ logger }: LaneContext, onProgress?: OnProgress): OnProgress {
  const logFailure = (err: unknown): void => logger.warn({ err }, "Progress callback failed");
  return (progress) => {
    try {
      const result: unknown = onProgress?.(progress);
      if (isThenable(result)) result.then(undefined, logFailure);
    } catch (error) {
      logFailure(error);
    }
  };
}
