import type { Scheduler } from "@octopii/interfaces";
import { maxCallTimeoutMs } from "./retry.ts";

const ticks = 10;
/** Lets an error with the same timeout come first, because that one knows the cause. */
const slackMs = 10;

/**
 * Polls `getProgress` ten times in each `timeoutMs`. It counts ticks instead of time, so that a
 * pause of this process is not taken for a stall of the work.
 * @param getProgress - Returns a value that changes with any progress, or NaN while the work waits
 *   for something that has no time limit.
 * @param onIdle - Receives the part of `timeoutMs` that has passed without progress, up to 1.
 * @returns A function that stops the polling.
 */
export function watchProgress(
  scheduler: Scheduler,
  timeoutMs: number,
  getProgress: () => number,
  onIdle: (part: number) => void,
): () => void {
  const tickMs = Math.ceil(Math.min(timeoutMs, maxCallTimeoutMs) / ticks) + slackMs;
  let seen = getProgress();
  let idleTicks = 0;
  const tick = (): void => {
    const progress = getProgress();
    idleTicks = progress === seen ? idleTicks + 1 : 0;
    seen = progress;
    if (idleTicks < ticks) timer = scheduler.setTimer(tickMs, tick);
    if (idleTicks > 0) onIdle(idleTicks / ticks);
  };
  let timer = scheduler.setTimer(tickMs, tick);
  return () => timer.cancel();
}
