import type { ClusterRunResult } from "../run/options.js";
import type { SummaryBuilder } from "../runner/summary.js";
import { SeedThread } from "./seed-thread.js";

/** A range of seeds and the limits for running it. */
export interface PoolTask {
  /** The entry file of the worker threads. */
  readonly program: URL;
  readonly start: number;
  readonly seeds: number;
  readonly profile: string;
  readonly workers: number;
  /** A seed that runs longer than this counts as hung. */
  readonly seedLimitMs: number;
  /** No new seed starts after this time. Running seeds finish. */
  readonly timeLimitMs: number;
  /** Whether to start no new seed after a failure. */
  readonly untilFailure: boolean;
  /** Called when a seed ends, with null if it produced no result. */
  readonly onEnd: (result: ClusterRunResult | null) => void;
}

/** Runs a range of seeds on several threads and adds the results to `summary`. */
export async function runPool(task: PoolTask, summary: SummaryBuilder): Promise<void> {
  const startedAt = performance.now();
  let next = task.start;
  const take = (): number | null => {
    const isOver =
      next >= task.start + task.seeds || performance.now() - startedAt > task.timeLimitMs;
    return isOver || (task.untilFailure && summary.failed > 0) ? null : next++;
  };
  await Promise.all(
    Array.from({ length: Math.min(task.workers, task.seeds) }, () =>
      runWorker(take, task, summary),
    ),
  );
}

/** Runs seeds on one thread. If the thread hangs or dies, its seed fails and it is replaced. */
async function runWorker(
  take: () => number | null,
  task: PoolTask,
  summary: SummaryBuilder,
): Promise<void> {
  let thread: SeedThread | null = null;
  for (let seed = take(); seed !== null; seed = take()) {
    thread ??= new SeedThread(task.program, task.seedLimitMs);
    const startedAt = performance.now();
    const outcome = await thread.run({ seed, profile: task.profile });
    if (typeof outcome === "string") {
      summary.addLost({ seed, oracle: "watchdog", message: outcome });
      await thread.stop();
      thread = null;
    } else summary.add(outcome, performance.now() - startedAt);
    task.onEnd(typeof outcome === "string" ? null : outcome);
  }
  await thread?.stop();
}
