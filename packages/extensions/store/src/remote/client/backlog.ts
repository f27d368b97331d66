/** New calls are refused while the pending ones need longer than this. */
export const maxBacklogMs = 1_000;
/** The rate of responses is measured over about this time. */
const windowMs = 2_000;
/** The pending calls of a pool with a fixed size vary by up to this factor and this number. */
const poolVariation = { factor: 1.25, calls: 4 };

/**
 * Estimates how long a caller's pending calls will take, while its node reports that calls queue up
 * there. Without that report, slow responses mean a long link or a busy process, and fewer calls
 * would not be faster. A backlog counts only once it has grown, so that a caller with a constant
 * number of calls in flight is not refused.
 */
export class Backlog {
  /** The start of the measurement. Null while the node is not overloaded. */
  #since: number | null = null;
  #respondedAt = 0;
  #overloadedAt = -Infinity;
  #finishedCalls = 0;
  /** Up to this many pending calls, the backlog has not grown. 0 once it has. */
  #steadyCalls = 0;

  /** Records a response that had results for `calls` of the `pendingCalls`. */
  record(calls: number, pendingCalls: number, isOverloaded: boolean, now: number): void {
    this.#respondedAt = now;
    this.#finishedCalls += calls;
    if (isOverloaded) this.#overloadedAt = now;
    // Refusing calls shortens the node's queue, so some responses lack the report. If they ended
    // the measurement, the whole load would be accepted again until the next report.
    if (now - this.#overloadedAt > maxBacklogMs || this.#since === null) {
      this.#since = isOverloaded ? now : null;
      this.#finishedCalls = 0;
      this.#steadyCalls = pendingCalls * poolVariation.factor + poolVariation.calls;
    } else if (now - this.#since > windowMs) {
      this.#since = (this.#since + now) / 2;
      this.#finishedCalls /= 2;
    }
  }

  /**
   * Returns 0 if the node is not overloaded, the backlog has not grown, or the rate is not known
   * yet.
   */
  estimateMs(pendingCalls: number): number {
    // The next calls may come much later, so the measurement ends with the backlog.
    if (pendingCalls === 0) this.#since = null;
    if (this.#since === null || this.#finishedCalls === 0) return 0;
    if (pendingCalls <= this.#steadyCalls) return 0;
    this.#steadyCalls = 0;
    return (pendingCalls * (this.#respondedAt - this.#since)) / this.#finishedCalls;
  }
}
