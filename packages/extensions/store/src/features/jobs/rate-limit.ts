import type { RateLimit } from "../../definition/jobs.ts";

/** What a job type or a group stores to keep to its rate limit. Times are log times. */
export interface RateState {
  /** The claims that count against the rate limit, oldest first. */
  starts: [at: number, count: number][];
  /** No job is claimed before this time, because a handler threw `RetryAfterError`. */
  limitedUntil?: number;
}

/**
 * Bounds the stored history of a rate limit. Its period is divided into this many slices, and the
 * claims in a slice are merged into one record with the time of the latest.
 */
const slicesPerPeriod = 16;

/** Returns how many jobs may be claimed at `now`. */
export function countStartsLeft(
  state: RateState,
  limit: RateLimit | undefined,
  now: number,
): number {
  if ((state.limitedUntil ?? 0) > now) return 0;
  const { max = Infinity, durationMs = 0 } = limit ?? {};
  let left = max;
  for (const [at, count] of state.starts) if (at + durationMs > now) left -= count;
  return Math.max(0, left);
}

/** Returns the times after `now` at which {@link countStartsLeft} may rise. */
export function listOpenings(
  state: RateState,
  limit: RateLimit | undefined,
  now: number,
): number[] {
  const { starts, limitedUntil = 0 } = state;
  const ends = starts.map(([at]) => at + (limit?.durationMs ?? 0));
  return [limitedUntil, ...ends].filter((at) => at > now && at >= limitedUntil);
}

export function recordStarts(
  state: RateState,
  limit: RateLimit | undefined,
  now: number,
  count: number,
): void {
  const durationMs = limit?.durationMs ?? 0;
  state.starts = state.starts.filter(([at]) => at + durationMs > now);
  if (limit === undefined) return;
  const getSlice = (at: number): number => Math.floor((at * slicesPerPeriod) / durationMs);
  const last = state.starts.at(-1);
  const merged = last && getSlice(last[0]) === getSlice(now) ? state.starts.pop() : undefined;
  state.starts.push([now, count + (merged?.[1] ?? 0)]);
}
