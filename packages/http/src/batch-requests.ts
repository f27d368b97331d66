import type { Clock, Scheduler } from "@octopii/interfaces";
import type { Reply, Routes } from "./router.js";

/** A scrape takes a few milliseconds, so it uses a few percent of the event loop at most. */
const minIntervalMs = 100;

/**
 * Runs each route at most once per interval. The requests that arrive in between share the next
 * run, so no response is older than its request.
 */
export function batchRequests(routes: Routes, clock: Clock, scheduler: Scheduler): Routes {
  const batch = (route: Routes[string]): Routes[string] => {
    let next: Promise<Reply> | null = null;
    let ranAt = Number.NEGATIVE_INFINITY;
    return () => {
      next ??= new Promise<void>((resolve) => {
        const waitMs = ranAt + minIntervalMs - clock.now();
        if (waitMs > 0) scheduler.setTimer(waitMs, resolve);
        else resolve();
      }).then(() => {
        next = null;
        ranAt = clock.now();
        return route();
      });
      return next;
    };
  };
  return Object.fromEntries(Object.entries(routes).map(([path, route]) => [path, batch(route)]));
}
