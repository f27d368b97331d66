/**
 * A source of time. Library code reads time only through this interface, so tests can simulate it.
 */
export interface Clock {
  /**
   * Returns monotonic milliseconds, possibly fractional, since an arbitrary origin. Use it for
   * durations and deadlines.
   */
  now(): number;
  /**
   * Returns milliseconds since the Unix epoch. The value can jump in either direction, so use it
   * only for certificate validity, file ages and display.
   */
  wallTime(): number;
  /**
   * Returns the total milliseconds for which the event loop has waited for events, like
   * `performance.nodeTiming.idleTime`. Without it, a node never takes over from a busy leader.
   */
  idleTime?(): number;
}

/** A callback scheduled with {@link Scheduler.setTimer}. */
export interface Timer {
  /** Cancels the callback. Does nothing if it has already run or been cancelled. */
  cancel(): void;
}

/** Runs callbacks later. Callbacks must not throw: an exception terminates the process. */
export interface Scheduler {
  /**
   * Runs `callback` once, after at least `delayMs`. A zero or negative delay means the next event
   * loop turn.
   */
  setTimer(delayMs: number, callback: () => void): Timer;
  /**
   * Runs `callback` after all currently pending timers and I/O, like `setImmediate`. Components use
   * this to process all work from one event loop turn as a single batch.
   */
  nextTurn(callback: () => void): void;
  /**
   * Whether the timers let the process exit. The sockets of a transport that uses this scheduler
   * then do so too. Default: false.
   */
  readonly isBackground?: boolean | undefined;
}
