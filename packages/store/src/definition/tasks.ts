import type { Page } from "./table.js";

/** The key and due time of a timer. Give either `afterMs` or `at`. */
export type TimerOptions = {
  readonly key: string;
  /**
   * If the command has no other timer and the input has at most 256 bytes, the timer does not count
   * against the quota. It can then start a cleanup when the store is full. Default: false.
   */
  readonly reserved?: boolean | undefined;
} & (
  | { readonly afterMs: number; readonly at?: undefined }
  | { readonly at: number | Date; readonly afterMs?: undefined }
);

/** A timer or an effect that is no longer retried. */
export interface DeadLetter {
  /** For an effect, the id that `enqueue` returned. */
  readonly id: string;
  readonly kind: "timer" | "effect";
  /** The name of the command or the effect. */
  readonly name: string;
  /** The key of a timer. */
  readonly key?: string;
  /** The input of the command, or the payload of the effect. */
  readonly input: unknown;
  readonly attempts: number;
  /** The store time of the last attempt, in milliseconds since the epoch. */
  readonly failedAt: number;
  /** The last failure. The message includes its causes and has at most 1,000 characters. */
  readonly error: { readonly message: string; readonly code?: string };
}

/** The dead-letter table, as a query sees it. */
export interface ReadonlyDeadLetters {
  /** Returns one page, keyed by id, oldest task first. The options are those of `range`. */
  list(options?: {
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
  }): Page<DeadLetter>;
}

/** The dead-letter table, as a command sees it. */
export interface DeadLetters extends ReadonlyDeadLetters {
  /** Queues a task again with the same id and no failed attempts. Returns whether it existed. */
  retry(id: string): boolean;
  /** Deletes a dead letter, and returns whether it existed. */
  delete(id: string): boolean;
}

/** How a leader runs timers and effects. */
export interface TaskOptions {
  /** The attempts before a timer or an effect becomes a dead letter. Default: 10. */
  readonly maxAttempts?: number;
  /**
   * The delay before the first retry. It doubles with each failure up to one hour, and jitter
   * shortens it by up to half. Default: 1,000.
   */
  readonly retryDelayMs?: number;
  /** The time after which an attempt of an effect is aborted and has failed. Default: 30,000. */
  readonly effectTimeoutMs?: number;
  /** The most attempts in progress for each effect name, from 1 to 1,000. Default: 16. */
  readonly maxConcurrentEffects?: number;
}
