import type { Scheduler } from "@octopii/interfaces";
import { isWalrusError } from "../errors.js";

/**
 * Returns a replacement of `Promise.reject` for writes. `BUSY` lasts until a write completes,
 * which needs the event loop. A caller that retries at once would block that loop forever, so only
 * the first `BUSY` of a turn is delivered in that turn.
 */
export function createRejecter(scheduler: Scheduler): (error: unknown) => Promise<never> {
  let turnAfterBusy: Promise<void> | null = null;
  return (error) => {
    if (!isWalrusError(error, "OCTOPII_WALRUS_BUSY")) return Promise.reject(error);
    if (turnAfterBusy !== null) return turnAfterBusy.then(() => Promise.reject(error));
    turnAfterBusy = new Promise((resolve) => {
      scheduler.nextTurn(() => {
        turnAfterBusy = null;
        resolve();
      });
    });
    return Promise.reject(error);
  };
}
