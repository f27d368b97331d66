/**
 * Settles like `work`, or rejects with the signal's reason if it is aborted first. Does not cancel
 * `work`.
 */
export function orAborted<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const aborted = (): void => reject(signal.reason);
    // Always attach a handler, because `work` may reject after the abort.
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", aborted));
    if (signal.aborted) aborted();
    else signal.addEventListener("abort", aborted, { once: true });
  });
}

/** Yields the chunks of `source`. Throws the signal's reason on abort, even while waiting. */
export async function* untilAborted(
  source: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, void> {
  const iterator = source[Symbol.asyncIterator]();
  let isDone = false;
  try {
    for (;;) {
      const next = await orAborted(iterator.next(), signal);
      isDone = next.done === true;
      if (isDone) return;
      yield next.value as Uint8Array;
    }
  } finally {
    // Not awaited, because a source that hangs in `next` would block here too.
    if (!isDone) iterator.return?.().catch(() => undefined);
  }
}
