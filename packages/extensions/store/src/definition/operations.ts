import type { CommandOptions, QueryOptions } from "./store.ts";

/**
 * A timer that has not fired yet. If all of its attempts fail, it becomes a dead letter, which is
 * listed as a failed job of the type `timer:COMMAND`.
 */
export interface PendingTimer {
  /**
   * Absent if the timer is a retried dead letter. It gives up its key, so that it cannot replace a
   * newer timer that has the same key.
   */
  readonly key?: string;
  readonly command: string;
  readonly input: unknown;
  /** The store time, in milliseconds since the epoch. */
  readonly dueAt: number;
  /** The attempts that have started. */
  readonly attempts: number;
}

/** Selects timers. Those that are running at the moment are left out. */
export interface TimerSelection {
  /** Default: all commands. */
  readonly command?: string | undefined;
  /** Only those that are due before this store time. */
  readonly dueBefore?: number | undefined;
  /** From 1 to 1,000. A page also ends after 1 MiB. Default: 100. */
  readonly limit?: number | undefined;
  readonly cursor?: string | undefined;
}

/** Timers in order of command, and then of due time. */
export interface TimerPage {
  readonly timers: PendingTimer[];
  /** Pass it with the same selection to get the next page. Undefined on the last page. */
  readonly cursor: string | undefined;
}

/** The timers of one command. */
export interface TimerStatus {
  readonly command: string;
  readonly isPaused: boolean;
  /** Whether a module depends on them, so that they cannot be cancelled, retried or paused. */
  readonly isProtected: boolean;
  /** The number of pending timers, capped at 10,000. */
  readonly pending: number;
  /** The store time at which the next timer is due. Absent if none is pending. */
  readonly nextDueAt?: number;
}

/**
 * Inspects and controls timers. A change needs the `admin` role, and is logged.
 * @throws {StoreError} `INVALID_INPUT` from `cancel`, `retry` and `pause` for protected timers.
 */
export interface TimerClient {
  /** Returns each command that has timers or is paused, in order of name. */
  status(options?: QueryOptions): Promise<TimerStatus[]>;
  page(selection?: TimerSelection, options?: QueryOptions): Promise<TimerPage>;
  get(key: string, options?: QueryOptions): Promise<PendingTimer | undefined>;
  /** Deletes a timer, and returns whether it existed. */
  cancel(key: string, options?: CommandOptions): Promise<boolean>;
  /** Makes a timer due now, and returns whether it exists. A paused one still waits. */
  retry(key: string, options?: CommandOptions): Promise<boolean>;
  /**
   * Keeps the timers of a command from firing. They can still be set and cancelled.
   * @throws {StoreError} `UNKNOWN_NAME`.
   */
  pause(command: string, options?: CommandOptions): Promise<void>;
  /** Undoes `pause`. The timers that became due in the meantime fire in order. */
  resume(command: string, options?: CommandOptions): Promise<void>;
}

/** The totals of one command or query on one node, since that node started. */
export interface HandlerTotals {
  readonly kind: "command" | "query";
  readonly name: string;
  /** The runs of the handler, including those of timers and live queries, and the failed ones. */
  readonly calls: number;
  /** The calls that threw or had an invalid input. Failures to commit are not counted. */
  readonly errors: number;
  /** The calls that ended with a `StoreRejection`. They are not errors. */
  readonly rejections: number;
  /** The total time in the handler, which excludes queues and replication. */
  readonly durationMs: number;
  /**
   * A histogram of durations, not cumulative. `buckets[i]` counts the calls that took more than
   * `boundsMs[i - 1]` and at most `boundsMs[i]`. The last bucket counts all slower calls.
   */
  readonly buckets: readonly number[];
}

/** The calls of commands and queries in the whole cluster. */
export interface HandlerStats {
  /** The ascending upper bounds of the buckets. */
  readonly boundsMs: readonly number[];
  /** Every member. Compute rates for each one, because a restart resets its totals. */
  readonly nodes: readonly {
    readonly id: number;
    /** The handlers that this node has run at least once. Undefined if it did not respond. */
    readonly handlers: readonly HandlerTotals[] | undefined;
  }[];
}
