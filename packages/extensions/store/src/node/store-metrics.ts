import type { Instrumentation, MetricSample } from "@octopii/core";
import type { Histogram, Metrics } from "@octopii/interfaces";
import { sampleHandler } from "@octopii/machine-common";
import type { JobTypeStatus } from "../definition/jobs.ts";
import type { BatchResponse } from "../execution/requests/batch.ts";
import { readStatus } from "../features/jobs/job-table.ts";
import { listUnready } from "../schema/build-indexes.ts";
import type { StoreParts } from "../schema/store-parts.ts";
import type { Leadership } from "./leadership.ts";

/** Adds the store's metrics to those of its `core` node. */
export class StoreMetrics {
  readonly #parts: StoreParts;
  readonly #leadership: Leadership;
  readonly #recorders = new Set<{ readonly duration: Histogram }>();

  constructor(parts: StoreParts, leadership: Leadership) {
    this.#parts = parts;
    this.#leadership = leadership;
  }

  /** Implements `StoreNode.instrument`. */
  instrument(metrics: Metrics): Instrumentation {
    const core = this.#parts.cluster.instrument(metrics);
    const recorder = { duration: metrics.histogram("octopii_store_batch_duration_seconds") };
    this.#recorders.add(recorder);
    const close = (): void => {
      this.#recorders.delete(recorder);
      core.close();
    };
    return { sample: () => [...core.sample(), ...this.#sample()], close, [Symbol.dispose]: close };
  }

  /** Records a batch of commands once it has been applied. */
  measure(response: Promise<BatchResponse>): void {
    if (this.#recorders.size === 0) return;
    const { clock } = this.#parts;
    const startedAt = clock.now();
    const record = ({ results }: BatchResponse): void => {
      if (results === null) return;
      for (const { duration } of this.#recorders) duration.record((clock.now() - startedAt) / 1000);
    };
    // The caller handles a rejection, and sends the batch again.
    response.then(record, () => undefined);
  }

  *#sample(): Generator<MetricSample> {
    const { cluster, executor, handlers, reads, definition } = this.#parts;
    yield ["octopii_store_executing", Number(this.#leadership.isExecuting)];
    yield ["octopii_store_queued_transactions", executor.queueLength];
    for (const totals of handlers.readTotals()) yield* sampleHandler(totals);
    // The engine is open only while the node runs.
    if (cluster.status().role === "stopped") return;
    const samples = reads.readIfIntact((tx): MetricSample[] => {
      const types = readStatus(tx, Object.keys(definition.jobs));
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
