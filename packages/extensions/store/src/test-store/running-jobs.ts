import { onAbort, settlesWithin } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import type { JobDefinition } from "../definition/jobs.ts";
import type { JobContext } from "../definition/store.ts";
import { realScheduler } from "./io/real-scheduler.ts";

type JobHandler = (input: never, context: JobContext) => unknown;

const defaultMaxWaitMs = 2_000;

/** Tracks the handlers of jobs, which run in real time, so that `advance()` can wait for them. */
export class RunningJobs {
  /** The type of each attempt, by a promise of its handler's end or the abort of its signal. */
  readonly #attempts = new Map<Promise<void>, string>();
  readonly #maxWaitMs: number | undefined;
  readonly #logger: Logger;

  constructor(maxWaitMs: number | undefined, logger: Logger) {
    this.#maxWaitMs = maxWaitMs;
    this.#logger = logger;
  }

  get isEmpty(): boolean {
    return this.#attempts.size === 0;
  }

  /** Returns a job with the same schema and settings, whose attempts are tracked. */
  track(name: string, job: JobDefinition, replacement: JobHandler | undefined): JobDefinition {
    const settings = typeof job === "function" ? { run: job } : job;
    const handler = replacement ?? (settings.run as JobHandler);
    const run: JobHandler = async (input, context) => {
      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      this.#attempts.set(ended, name);
      void ended.then(() => this.#attempts.delete(ended));
      onAbort(context.signal, () => end());
      try {
        return await handler(input, context);
      } finally {
        end();
      }
    };
    return { ...settings, run };
  }

  /** Waits for the attempts that are not in `awaited`, and adds them. Returns whether it waited. */
  async wait(awaited: WeakSet<Promise<void>>): Promise<boolean> {
    const attempts = [...this.#attempts.keys()].filter((ended) => !awaited.has(ended));
    if (attempts.length === 0) return false;
    for (const ended of attempts) awaited.add(ended);
    const haveEnded = await settlesWithin(
      Promise.all(attempts),
      this.#maxWaitMs ?? defaultMaxWaitMs,
      realScheduler,
    );
    if (!haveEnded && this.#maxWaitMs === undefined) {
      const job = attempts.map((ended) => this.#attempts.get(ended)).find(Boolean);
      const remedy = "Set maxJobWaitMs of testStore(), and advanceTimers if timers are fake.";
      this.#logger.warn({ job, remedy }, "Job is still running; advancing the time anyway");
    }
    return true;
  }
}
