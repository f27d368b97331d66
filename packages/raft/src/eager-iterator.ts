/** An iterator that has already started and can be cancelled. */
export interface EagerIterator extends AsyncIterableIterator<Uint8Array> {
  return(): Promise<IteratorResult<Uint8Array>>;
}

/**
 * Starts `source` immediately, running it up to its first `await` or `yield`. An async generator
 * would otherwise wait for the first read and see a later state.
 */
export function eagerIterator(source: AsyncIterable<Uint8Array>): EagerIterator {
  const iterator = source[Symbol.asyncIterator]();
  let first: Promise<IteratorResult<Uint8Array>> | null = iterator.next();
  // A reader still gets the rejection. This only prevents an unhandled one if there is no reader.
  first.catch(() => undefined);
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    next() {
      const next = first ?? iterator.next();
      first = null;
      return next;
    },
    return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
  };
}
