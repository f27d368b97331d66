import { allowPatches, CallCounter, FailureLog, sampleHandler } from "@octopii/machine-common";
import type { ExecutorHost, FailureReporter } from "../../types/executor-hooks.ts";
import { isRejection } from "../../types/state-machine.ts";
import type { MetricSample } from "../../types/status.ts";

const warningIntervalMs = 60_000;
/** The default heartbeat interval. Ten times as long a handler causes an election. */
const slowHandlerMs = 100;

/** Counts calls, and logs failed or slow ones at a limited rate, so no caller floods the log. */
export class HandlerLog {
  readonly #host: ExecutorHost;
  readonly failures: FailureReporter;
  readonly #warnedAt = new Map<string, number>();
  readonly #counters = new Map<string, CallCounter>();

  constructor(host: ExecutorHost, { commands, queries }: Record<"commands" | "queries", string[]>) {
    this.#host = host;
    this.failures = host.failures ?? new FailureLog({ ...host, random: null });
    for (const name of commands) this.#counters.set(name, new CallCounter("command", name));
    for (const name of queries) this.#counters.set(name, new CallCounter("query", name));
  }

  sample(): MetricSample[] {
    return [...this.#counters.values()].flatMap((counter) => [...sampleHandler(counter.read())]);
  }

  /** A watchdog skips `catch` and `finally`, so {@link time} misses the calls that it stops. */
  countTermination(handler: string): void {
    this.#counters.get(handler)?.record(0);
    this.#counters.get(handler)?.recordFailure(false);
  }

  /** Returns the result of `run`, and warns if it has blocked the event loop for long. */
  time<Result>(handler: string, run: () => Result): Result {
    const startedAt = this.#host.clock.now();
    try {
      return run();
    } catch (error) {
      this.#counters.get(handler)?.recordFailure(isRejection(error));
      throw error;
    } finally {
      this.#recordDuration(handler, startedAt);
    }
  }

  #recordDuration(handler: string, startedAt: number): void {
    const now = this.#host.clock.now();
    this.#counters.get(handler)?.record(now - startedAt);
    if (now - startedAt <= slowHandlerMs) return;
    const warnedAt = this.#warnedAt.get(handler);
    if (warnedAt !== undefined && now - warnedAt < warningIntervalMs) return;
    this.#warnedAt.set(handler, now);
    allowPatches();
    this.#host.logger.warn(
      { handler, durationMs: Math.round(now - startedAt) },
      "A slow handler blocked the event loop; look rows up by key, or work in batches",
    );
  }
}
