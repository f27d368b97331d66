import { setTimeout as sleep } from "node:timers/promises";

/** Returns the milliseconds that `work` takes. */
export async function time(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

/** Polls until `isDone`. Throws after `limitMs`. */
export async function waitFor(isDone: () => Promise<boolean>, limitMs = 600_000): Promise<void> {
  for (const end = performance.now() + limitMs; !(await isDone()); await sleep(50))
    if (performance.now() > end) throw new Error(`Timed out waiting for ${String(isDone)}.`);
}
