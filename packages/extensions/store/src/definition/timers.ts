import type { TemporalValue } from "./temporal-value.ts";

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
  | {
      /** A `Temporal.PlainDate` has no moment, so pass `date.toZonedDateTime(timeZone)`. */
      readonly at: number | Date | TemporalValue<"Instant" | "ZonedDateTime">;
      readonly afterMs?: undefined;
    }
);

/** How a leader retries a timer whose command throws. */
export interface TimerRetryOptions {
  /** The attempts before a timer becomes a dead letter. Default: 10. */
  readonly maxAttempts?: number;
  /**
   * The delay before the first retry. It doubles with each failure up to one hour, and jitter
   * shortens it by up to half. Default: 1,000.
   */
  readonly retryDelayMs?: number;
}
