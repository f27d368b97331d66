import type { HandlerTotals } from "../definition/operations.ts";
import type { StoreParts } from "../schema/store-parts.ts";

/**
 * A batch is late if it has waited this long, and other calls ran in this many event-loop turns
 * meanwhile. Time alone would raise false alarms: if the application blocks the event loop, a batch
 * waits long even though no calls are queued.
 */
const lateMs = 250;
const lateSlices = 2;
/** Batches must be late for this long before the alarm is raised, so that a burst raises none. */
const alarmMs = 1_000;

/** Notices that calls queue up on this node, and raises the alarm `overloaded` with the cause. */
export class OverloadMonitor {
  readonly #parts: StoreParts;
  /** The start of the current period of late batches. */
  #start: { readonly at: number; readonly totals: HandlerTotals[] } | null = null;
  #lateAt = -Infinity;
  #cause: string | null = null;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  /**
   * Records a batch that is about to run.
   * @param slices - The number of event-loop turns in which other calls ran since `queuedAt`.
   */
  check(queuedAt: number, slices: number): void {
    if (slices < lateSlices) return;
    const { clock, cluster, handlers } = this.#parts;
    const now = clock.now();
    if (now - queuedAt < lateMs) return;
    if (this.#start === null || now - this.#lateAt > alarmMs) {
      this.#start = { at: now, totals: handlers.readTotals() };
      this.#cause = null;
    }
    this.#lateAt = now;
    if (now - this.#start.at >= alarmMs) {
      this.#cause ??= this.#findCause(this.#start.totals, now - this.#start.at);
      cluster.reportOverload(this.#cause);
    }
  }

  #findCause(before: readonly HandlerTotals[], elapsedMs: number): string {
    const { handlers, executor } = this.#parts;
    const shares = handlers.readTotals().map(({ kind, name, durationMs }, index) => ({
      subject: `the ${kind} ${name}`,
      share: (durationMs - (before[index]?.durationMs ?? 0)) / elapsedMs,
    }));
    // A store that has only jobs has no handler.
    const [first] = shares.toSorted((a, b) => b.share - a.share);
    const largest = first
      ? ` The largest handler is ${first.subject}, with ${Math.round(100 * first.share)}% of the time.`
      : "";
    if (shares.reduce((sum, one) => sum + one.share, 0) >= 0.25)
      return `Its handlers take too long.${largest} Make it faster, or send fewer calls.`;
    if (executor.isWaitingForLog)
      return "Its log commits too slowly. Check the disks of the voters and the links between them, or write less.";
    return `Other work keeps its event loop busy, such as the application's code or the number of calls.${largest} Send fewer calls, or give the node a thread (docs/build/recipes.md#run-the-node-on-a-worker-thread) or a process of its own.`;
  }
}
