/** Enough file operations at a time to keep libuv's thread pool busy. */
export const fileConcurrency = 8;

/**
 * Runs `work` for `limit` items at a time. After a failure it starts no further item, and rejects
 * once the running ones have settled.
 */
export async function forEachConcurrently<Item>(
  items: readonly Item[],
  limit: number,
  work: (item: Item, index: number) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  // The workers share one iterator, so each item is taken once.
  const queue = items.entries();
  const run = async (): Promise<void> => {
    for (const [index, item] of queue) {
      if (errors.length > 0) return;
      await work(item, index).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: limit }, run));
  if (errors.length > 0) throw errors[0];
}
