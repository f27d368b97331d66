import { maxTimerMs, onAbort, toAbortError } from "@octopii/common";
import { systemScheduler } from "@octopii/system";
import type { CallOptions } from "../connection/client.js";
import { RpcError } from "../errors.js";
import type { Interceptor } from "./interceptor.js";

/**
 * Applies the limits of one call to the wait for its interceptors. The channel sees them only
 * afterwards, so an interceptor that waits for a token could otherwise hold the call forever.
 */
export function limitInterceptors(
  interceptors: readonly Interceptor[],
  { signal, timeoutMs = Infinity }: CallOptions,
): readonly Interceptor[] {
  let failure: { readonly error: unknown } | null = null;
  let stopWatching = (): void => undefined;
  const enter: Interceptor = ({ method }, next) =>
    new Promise((resolve, reject) => {
      const fail = (error: unknown): void => {
        failure ??= { error };
        reject(error);
      };
      const expire = (): void => {
        const message = `The interceptors of "${method}" did not call next() within ${timeoutMs} ms, so the call was not sent.`;
        fail(new RpcError("DEADLINE_EXCEEDED", message, { outcome: "failed", method }));
      };
      const timer =
        timeoutMs <= maxTimerMs ? systemScheduler.setTimer(Math.max(0, timeoutMs), expire) : null;
      const unlink = onAbort(signal, (reason) => fail(toAbortError(reason)));
      stopWatching = () => {
        timer?.cancel();
        unlink();
      };
      if (signal?.aborted) fail(toAbortError(signal.reason));
      next().then(resolve, reject);
    }).finally(stopWatching);
  const leave: Interceptor = (_call, next) => {
    stopWatching();
    return failure === null ? next() : Promise.reject(failure.error);
  };
  return [enter, ...interceptors, leave];
}
