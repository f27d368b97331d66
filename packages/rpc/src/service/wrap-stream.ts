type Messages = AsyncIterable<unknown>;

const done = { done: true, value: undefined } as const;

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
    return { [Symbol.asyncIterator]: () => ({ next, return: close }) };
  });
  return {
    next: () => generator.next(),
    async return() {
      // Closing the source ends a pending `next()`, so that the generator can return. The second
      // `close()` returns the same promise, and so reports the error that is ignored here.
      close().catch(() => undefined);
      onReturn?.();
      await generator.return();
      return close();
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
