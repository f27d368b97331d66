import { onAbort, settlesWithin } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import type { JobDefinition } from "../definition/jobs.js";
import type { JobContext } from "../definition/store.js";
import { realScheduler } from "./io/real-scheduler.js";

type JobHandler = (input: never, context: JobContext) => unknown;

interface Attempt {
  readonly name: string;
  /** Resolves when the handler has ended, or its signal has aborted. */
  readonly ended: Promise<void>;
  isAwaited: boolean;
}

const defaultMaxWaitMs = 2_000;

/** Tracks the handlers of jobs, which run in real time, so that `advance()` can wait for them. */
export class RunningJobs {
  readonly #attempts = new Set<Attempt>();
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
      const attempt = { name, ended, isAwaited: false };
      this.#attempts.add(attempt);
      void ended.then(() => this.#attempts.delete(attempt));
      onAbort(context.signal, () => end());
      try {
        return await handler(input, context);
      } finally {
        end();
      }
    };
    return { ...settings, run };
  }

  /** Makes the next {@link wait} include the attempts that an earlier one has waited for. */
  resetWaits(): void {
    for (const attempt of this.#attempts) attempt.isAwaited = false;
  }

  /** Waits for the attempts that it has not waited for yet. Returns whether there were any. */
  async wait(): Promise<boolean> {
    const attempts = [...this.#attempts].filter(({ isAwaited }) => !isAwaited);
    if (attempts.length === 0) return false;
    for (const attempt of attempts) attempt.isAwaited = true;
    const ended = Promise.all(attempts.map((attempt) => attempt.ended));
    const haveEnded = await settlesWithin(
      ended,
      this.#maxWaitMs ?? defaultMaxWaitMs,
      realScheduler,
    );
    if (!haveEnded && this.#maxWaitMs === undefined) {
      const job = attempts.find((attempt) => this.#attempts.has(attempt))?.name;
      const remedy = "Set maxJobWaitMs of testStore(), and advanceTimers if timers are fake.";
      this.#logger.warn({ job, remedy }, "Job is still running; advancing the time anyway");
    }
    return true;
  }
}
