import type { Scheduler } from "@octopii/interfaces";
import { isObject } from "./is-object.ts";

/** An operation that an `AbortSignal` can cancel. */
export interface AbortListener {
  onAbort(reason: unknown): void;
}

/** A `LightSignal` keeps its own listeners. */
type Signal = AbortSignal & { readonly abortListeners?: AbortListener[] };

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
 * `AbortSignal.any` is no alternative because each call takes several microseconds.
 */
export function addAbortListener(signal: Signal, listener: AbortListener): void {
  const own = signal.abortListeners;
  if (own !== undefined) return void own.push(listener);
  let listeners = listenersBySignal.get(signal);
  if (listeners === undefined) {
    listeners = new Set();
    listenersBySignal.set(signal, listeners);
    signal.addEventListener("abort", dispatch, { once: true });
  }
  listeners.add(listener);
}

/** Removes a listener, if it is registered. Removing the last one leaves nothing on the signal. */
export function removeAbortListener(signal: Signal, listener: AbortListener): void {
  const own = signal.abortListeners;
  if (own !== undefined) {
    if (own.at(-1) === listener) own.pop();
    else if (own.includes(listener)) own.splice(own.indexOf(listener), 1);
    return;
  }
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

/** Aborts `controller` when any of `signals` aborts. Returns a function that unlinks them. */
export function linkSignals(
  controller: AbortController,
  ...signals: readonly (AbortSignal | undefined)[]
): () => void {
  const removers = signals.map((signal) => {
    if (signal?.aborted) controller.abort(signal.reason);
    return onAbort(signal, (reason) => controller.abort(reason));
  });
  return () => {
    for (const remove of removers) remove();
  };
}

/**
 * Settles like `work`, or rejects with the signal's reason if it aborts first. Does not cancel
 * `work`.
 */
export function orAborted<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    // Always attach a handler, because `work` may reject after the abort.
    work.then(resolve, reject).finally(onAbort(signal, reject));
    if (signal.aborted) reject(signal.reason);
  });
}

/**
 * Returns the error of a call whose signal has aborted with `reason`.
 *
 * Applications often cancel a group of calls with the first one's error. Its `outcome` describes
 * that call only: a caller that read `failed` from it could repeat a write that was applied. A
 * reason with an `outcome` therefore becomes the `cause` of an `AbortError`. Others pass through.
 */
export function toAbortError(reason: unknown): unknown {
  if (!isObject(reason) || reason.outcome === undefined) return reason;
  const error = new DOMException("The call was aborted, and may have taken effect.", "AbortError");
  return Object.assign(error, { cause: reason });
}

/** Resolves after `delayMs`, or as soon as `signal` aborts. Never rejects. */
export function sleep(scheduler: Scheduler, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const wake = (): void => {
      timer.cancel();
      stopListening();
      resolve();
    };
    const timer = scheduler.setTimer(delayMs, wake);
    const stopListening = onAbort(signal, wake);
  });
}
