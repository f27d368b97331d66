import type { ClusterRunResult } from "../../packages/testkit/simulator/src/run/options.ts";
import { type MarkCounts, missingMarks } from "./missing-marks.ts";

/** A failed seed. `oracle` is the name of the failed check. */
export interface SeedFailure {
  readonly seed: number;
  readonly oracle: string;
  readonly message: string;
}

/** The combined results of a range of seeds. */
export interface SimulationSummary extends MarkCounts {
  readonly passed: number;
  readonly failed: number;
  readonly start: number;
  readonly operations: number;
  readonly acknowledged: number;
  readonly events: number;
  /** Simulated events per real second and thread. The only field that is not deterministic. */
  readonly eventsPerSecond: number;

  /** Coverage marks that no seed reached. */
  readonly missing: readonly string[];
  readonly failures: readonly SeedFailure[];
  /**
   * Combines the hashes of all runs. Independent of how the seeds were distributed over threads.
   */
  readonly hash: string;
}

/** Accumulates run results in any order. */
export class SummaryBuilder {
  readonly #start: number;
  #finished = 0;
  #busyMs = 0;
  readonly #totals = { operations: 0, acknowledged: 0, events: 0 };
  readonly #counts = { faults: {}, changes: {}, reached: {} };
  readonly #failures: SeedFailure[] = [];
  #hashLow = 0;
  #hashHigh = 0;

  constructor(start: number) {
    this.#start = start;
  }

  get finished(): number {
    return this.#finished;
  }

  get failed(): number {
    return this.#failures.length;
  }

  /** @param tookMs - the real time that the run took. */
  add(result: ClusterRunResult, tookMs: number): void {
    this.#finished++;
    this.#busyMs += tookMs;
    for (const name of ["operations", "acknowledged", "events"] as const)
      this.#totals[name] += result[name];
    for (const name of ["faults", "changes", "reached"] as const)
      addCounts(this.#counts[name], result[name]);
    if (result.failure !== null) this.#failures.push({ seed: result.seed, ...result.failure });
    // Weight each hash by its seed's position, so the sum depends on the seed but not on the order.
    const place = (result.seed - this.#start) * 2 + 1;
    this.#hashLow =
      (this.#hashLow + Math.imul(Number.parseInt(result.hash.slice(8), 16), place)) >>> 0;
    this.#hashHigh =
      (this.#hashHigh + Math.imul(Number.parseInt(result.hash.slice(0, 8), 16), place)) >>> 0;
  }

  /** Adds a seed that produced no result because it hung or its thread died. */
  addLost(failure: SeedFailure): void {
    this.#finished++;
    this.#failures.push(failure);
  }

  /** Adds a failure for a seed that is already counted, such as a rerun with a different hash. */
  addFailure(failure: SeedFailure): void {
    this.#failures.push(failure);
  }

  summary(): SimulationSummary {
    const failures = [...this.#failures].sort((a, b) => a.seed - b.seed);
    const failed = new Set(failures.map(({ seed }) => seed)).size;
    return {
      passed: this.#finished - failed,
      failed,
      start: this.#start,
      ...this.#totals,
      eventsPerSecond:
        this.#busyMs === 0 ? 0 : Math.round((this.#totals.events * 1000) / this.#busyMs),
      ...this.#counts,
      missing: missingMarks(this.#counts),
      failures,
      hash:
        this.#hashHigh.toString(16).padStart(8, "0") + this.#hashLow.toString(16).padStart(8, "0"),
    };
  }
}

function addCounts(sum: Record<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [kind, count] of Object.entries(counts)) sum[kind] = (sum[kind] ?? 0) + count;
}

/** Formats the summary as one line. */
export function summaryLine(summary: SimulationSummary): string {
  const seeds = summary.passed + summary.failed;
  const operations = `${summary.operations} operations (${summary.acknowledged} acknowledged)`;
  const kinds = Object.entries(summary.faults).sort(([a], [b]) => (a < b ? -1 : 1));
  const faults = kinds.reduce((sum, [, count]) => sum + count, 0);
  const byKind = kinds.map(([kind, count]) => `${kind} ${count}`).join(", ");
  const configurations = `${summary.reached.configurations ?? 0} configurations`;
  const counts = `${seeds} seeds from ${summary.start}, ${operations}, ${faults} faults${faults === 0 ? "" : ` (${byKind})`}, ${configurations}`;
  const speed = `${summary.events} events (${summary.eventsPerSecond} per second and thread)`;
  return `${counts}, ${speed}, ${summary.failed} failures, hash ${summary.hash}`;
}
