/**
 * A generator queues `return()` behind a pending `next()`, so leaving an `await using` block would
 * wait for the next change. `interrupt` must make that `next()` settle.
 */
export function interruptOnReturn<Item>(
  items: AsyncGenerator<Item>,
  interrupt: () => unknown,
): AsyncGenerator<Item> {
  const finish = items.return.bind(items);
  items.return = async (value) => {
    const [result] = await Promise.all([finish(value), interrupt()]);
    return result;
  };
  return items;
}
