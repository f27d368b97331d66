export type Messages = AsyncIterable<unknown>;

export const done = { done: true, value: undefined } as const;

/** Creates a stream from its two operations. Its `return()` waits for `close`. */
export function toIterable(
  next: () => Promise<IteratorResult<unknown>>,
  close: () => unknown,
): AsyncIterableIterator<unknown> {
  return {
    next,
    async return() {
      await close();
      return done;
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/**
 * Runs a generator that reads one source, and passes `return()` to that source immediately. A
 * generator alone queues `return()` behind a pending `next()`, so an idle stream would never end.
 * @param generate - Must open its source through `link`.
 * @param onReturn - Called by `return()`, also if the generator has not started.
 */
export function wrapStream(
  generate: (link: (open: () => Messages) => Messages) => AsyncGenerator<unknown, void>,
  onReturn?: () => void,
): AsyncIterableIterator<unknown> {
  let source: AsyncIterator<unknown> | undefined;
  let closed: Promise<typeof done> | undefined;
  const closeSource = async (): Promise<typeof done> => {
    await source?.return?.();
    return done;
  };
  const close = (): Promise<typeof done> => {
    closed ??= closeSource();
    return closed;
  };
  const generator = generate((open) => {
    if (closed === undefined) source = open()[Symbol.asyncIterator]();
    const next = () => closed ?? (source as AsyncIterator<unknown>).next();
    return toIterable(next, close);
  });
  return toIterable(
    () => generator.next(),
    async () => {
      // Closing the source ends a pending `next()`, so that the generator can return. The second
      // `close()` returns the same promise, and so reports the error that is ignored here.
      close().catch(() => undefined);
      onReturn?.();
      await generator.return();
      await close();
    },
  );
}
