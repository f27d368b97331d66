import type { Instrumentation, MetricSample, Node } from "@octopii/core";
import type { Clock, Counter, Histogram, Metrics } from "@octopii/interfaces";
import type { JobTypeStatus } from "../definition/jobs.js";
import type { Executor } from "../executor/executor.js";
import type { Handlers } from "../executor/handlers.js";
import type { Reads } from "../executor/reads.js";
import { type JobHost, readStatus } from "../jobs/job-table.js";
import { type BatchResponse, isFailure } from "../requests/batch.js";
import { listUnready } from "../schema/build-indexes.js";
import type { Leadership } from "./leadership.js";

interface Parts {
  readonly cluster: Node;
  readonly clock: Clock;
  readonly executor: Executor;
  readonly handlers: Handlers;
  readonly jobHost: JobHost;
  readonly reads: Reads;
  readonly leadership: Leadership;
}

interface Recorder {
  readonly succeeded: Counter;
  readonly failed: Counter;
  readonly duration: Histogram;
}

/** Adds the store's metrics to those of its `core` node. */
export class StoreMetrics {
  readonly #parts: Parts;
  readonly #recorders = new Set<Recorder>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Implements `StoreNode.instrument`. */
  instrument(metrics: Metrics): Instrumentation {
    const core = this.#parts.cluster.instrument(metrics);
    const recorder = {
      succeeded: metrics.counter("octopii_store_commands_total", { result: "ok" }),
      failed: metrics.counter("octopii_store_commands_total", { result: "error" }),
      duration: metrics.histogram("octopii_store_batch_duration_seconds"),
    };
    this.#recorders.add(recorder);
    return {
      sample: () => [...core.sample(), ...this.#sample()],
      close: () => {
        this.#recorders.delete(recorder);
        core.close();
      },
    };
  }

  /** Records a batch of commands once it has been applied. Returns `response`. */
  measure(response: Promise<BatchResponse>): Promise<BatchResponse> {
    if (this.#recorders.size === 0) return response;
    const { clock } = this.#parts;
    const startedAt = clock.now();
    const record = ({ results }: BatchResponse): void => {
      if (results === null) return;
      const failures = results.filter(isFailure).length;
      for (const { succeeded, failed, duration } of this.#recorders) {
        succeeded.add(results.length - failures);
        failed.add(failures);
        duration.record((clock.now() - startedAt) / 1000);
      }
    };
    // The caller handles a rejection, and sends the batch again.
    response.then(record, () => undefined);
    return response;
  }

  *#sample(): Generator<MetricSample> {
    const { cluster, executor, handlers, reads, leadership, jobHost } = this.#parts;
    yield ["octopii_store_executing", Number(leadership.isExecuting)];
    yield ["octopii_store_queued_transactions", executor.queueLength];
    yield ["octopii_store_queries_total", handlers.queryCount];
    // The engine is open only while the node runs.
    if (cluster.status().role === "stopped") return;
    const samples = reads.readIfIntact((tx): MetricSample[] => {
      const types = readStatus(tx, jobHost.policies.keys());
      const deadLetters = types.reduce((sum, { counts }) => sum + counts.failed, 0);
      const states = listUnready(tx.catalog).map(([, { state }]) => state);
      return [
        ["octopii_store_revision", tx.revision],
        ["octopii_store_dead_letters", deadLetters],
        ["octopii_store_building_indexes", states.filter((one) => one === "building").length],
        ["octopii_store_failed_indexes", states.filter((one) => one === "failed").length],
        ...types.flatMap(sampleJobs),
      ];
    });
    yield* samples ?? [];
  }
}

/** The figures are replicated, so they cover all workers, and every node reports the same. */
function sampleJobs({ name, counts, oldestWaitingMs, attempts }: JobTypeStatus): MetricSample[] {
  const { ended, failed, durationMs } = attempts;
  const depths = Object.entries(counts).map(
    ([state, count]): MetricSample => ["octopii_store_jobs", count, { name, state }],
  );
  return [
    ...depths,
    ["octopii_store_job_oldest_waiting_seconds", oldestWaitingMs / 1000, { name }],
    ["octopii_store_job_attempts_total", ended - failed, { name, result: "ok" }],
    ["octopii_store_job_attempts_total", failed, { name, result: "error" }],
    ["octopii_store_job_attempt_seconds_total", durationMs / 1000, { name }],
  ];
}
