/** An operation that an `AbortSignal` can cancel. */
export interface AbortListener {
  onAbort(reason: unknown): void;
}

const listenersBySignal = new WeakMap<AbortSignal, Set<AbortListener>>();

function dispatch(event: Event): void {
  const signal = event.target as AbortSignal;
  // Iterates the live set, so a listener that an earlier one removes is not called.
  for (const listener of listenersBySignal.get(signal) ?? []) listener.onAbort(signal.reason);
}

/**
 * Calls `listener.onAbort` once when `signal` aborts. The caller must handle a signal that has
 * already aborted.
 *
 * All listeners of a signal share one event listener. Thousands of calls may use the same signal,
 * but `addEventListener` takes linear time and Node.js warns about more than ten listeners.
 * `AbortSignal.any` is no alternative because it leaks memory in Node.js 20.
 */
export function addAbortListener(signal: AbortSignal, listener: AbortListener): void {
  let listeners = listenersBySignal.get(signal);
  if (listeners === undefined) {
    listeners = new Set();
    listenersBySignal.set(signal, listeners);
    signal.addEventListener("abort", dispatch, { once: true });
  }
  listeners.add(listener);
}

/** Removes a listener, if it is registered. Removing the last one leaves nothing on the signal. */
export function removeAbortListener(signal: AbortSignal, listener: AbortListener): void {
  const listeners = listenersBySignal.get(signal);
  if (!listeners?.delete(listener) || listeners.size > 0) return;
  listenersBySignal.delete(signal);
  signal.removeEventListener("abort", dispatch);
}

/**
 * Like {@link addAbortListener}, for a callback and an optional signal.
 * @returns A function that removes the callback.
 */
export function onAbort(
  signal: AbortSignal | undefined,
  callback: (reason: unknown) => void,
): () => void {
  if (signal === undefined) return () => undefined;
  const listener = { onAbort: callback };
  addAbortListener(signal, listener);
  return () => removeAbortListener(signal, listener);
}
