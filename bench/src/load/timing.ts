import { setTimeout as sleep } from "node:timers/promises";

/** Returns the milliseconds that `work` takes. */
export async function time(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

/** Polls until `isDone`. After `limitMs`, throws an error with the text of `describe`. */
export async function waitFor(
  isDone: () => boolean | Promise<boolean>,
  limitMs = 600_000,
  describe = (): string => `It waited for ${String(isDone)}.`,
): Promise<void> {
  for (const end = performance.now() + limitMs; !(await isDone()); await sleep(50))
    if (performance.now() > end) throw new Error(`Timed out after ${limitMs} ms. ${describe()}`);
}

/** Passes the numbers below `count` to `send`, in ranges of `size`. `to` is exclusive. */
export async function sendInBatches(
  { count, size, inFlight }: Record<"count" | "size" | "inFlight", number>,
  send: (from: number, to: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const sendRest = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next = Math.min(count, from + size);
      await send(from, next);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, sendRest));
}
