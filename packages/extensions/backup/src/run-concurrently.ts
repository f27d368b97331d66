import { Semaphore } from "@octopii/common";
import { maxRequests } from "./request-gate.ts";
import type { BackupDestination } from "./types.ts";

/**
 * Runs a task for each item with one of the `slots`, and reads only one item ahead. After a failure
 * it starts no more. It settles only after all of its tasks, so a retry never overlaps with them.
 */
export async function runConcurrently<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
  slots: Semaphore,
  run: (item: Item) => Promise<void>,
): Promise<void> {
  const running = new Set<Promise<unknown>>();
  const errors: unknown[] = [];
  // A wait for a slot needs no signal, because it ends with the tasks that hold them.
  const { signal } = new AbortController();
  try {
    for await (const item of items) {
      await slots.acquire(signal);
      if (errors.length > 0) {
        slots.release();
        break;
      }
      const task = run(item)
        .catch((error: unknown) => errors.push(error))
        .finally(() => {
          running.delete(task);
          slots.release();
        });
      running.add(task);
    }
  } finally {
    await Promise.all(running);
  }
  if (errors.length > 0) throw errors[0];
}

/** Deletes objects in any order. The first goes alone, because a bucket may refuse deletions. */
export function deleteObjects(
  destination: BackupDestination,
  names: AsyncIterable<string> | Iterable<string>,
): Promise<void> {
  let first: Promise<void> | undefined;
  return runConcurrently(names, new Semaphore(maxRequests), async (name) => {
    if (first !== undefined) return first.then(() => destination.delete(name));
    first = destination.delete(name);
    return first;
  });
}
