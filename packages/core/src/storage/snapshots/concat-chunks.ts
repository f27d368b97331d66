/**
 * Yields `head`, then `rest`. Starts `rest` immediately: a generator would otherwise run only after
 * the head had been read, and capture a later state.
 */
export function concatChunks(
  head: readonly Uint8Array[],
  rest: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const iterator =
    Symbol.asyncIterator in rest ? rest[Symbol.asyncIterator]() : rest[Symbol.iterator]();
  const first = Promise.resolve(iterator.next());
  // The reader receives any error. Avoid an unhandled rejection if there is no reader.
  first.catch(() => undefined);
  return yieldChunks(head, first, iterator);
}

async function* yieldChunks(
  head: readonly Uint8Array[],
  first: Promise<IteratorResult<Uint8Array>>,
  iterator: Iterator<Uint8Array> | AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  let isDone = false;
  try {
    yield* head;
    for (let next = await first; next.done !== true; next = await iterator.next()) yield next.value;
    isDone = true;
  } finally {
    if (!isDone) await iterator.return?.();
  }
}
