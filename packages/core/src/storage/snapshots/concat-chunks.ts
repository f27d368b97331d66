/**
 * `head`, and then `rest`, which begins now: were it a generator, its body would otherwise wait until somebody has read the head, and find the
 * state of that moment.
 */
export function concatenated(
  head: readonly Uint8Array[],
  rest: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const iterator =
    Symbol.asyncIterator in rest ? rest[Symbol.asyncIterator]() : rest[Symbol.iterator]();
  const first = Promise.resolve(iterator.next());
  // Whoever reads gets to know; perhaps nobody does.
  first.catch(() => undefined);
  return chunksOf(head, first, iterator);
}

async function* chunksOf(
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
