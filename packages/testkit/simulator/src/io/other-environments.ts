import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { listWallClocks, type Replacement, replaceProperties } from "@octopii/machine-common";

/** Changes the year, the month, the day, the weekday, the hour and the minute. */
const clockShiftMs = ((400 * 24 + 13) * 60 + 31) * 60_000;

/** Each function makes this process resemble another replica's, and returns an undo function. */
const changes: Record<Difference, () => () => void> = {
  clock() {
    const real = Date;
    return replaceProperties(listWallClocks(() => real.now() + clockShiftMs));
  },
  "time zone"() {
    const { TZ } = process.env;
    const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
    // Both are far from the local zone, and have an offset that is not a whole hour.
    process.env.TZ = new Date().getTimezoneOffset() < 0 ? "Pacific/Marquesas" : "Pacific/Chatham";
    return () => {
      // On Windows, deleting the variable keeps the zone that was set last.
      process.env.TZ = TZ ?? timeZone;
      if (TZ === undefined) delete process.env.TZ;
    };
  },
  process() {
    return replaceExports([
      [process, { pid: process.pid + 1, env: {} }],
      [os, { hostname: () => "another-host" }],
    ]);
  },
};

/** What can differ between the processes of two replicas. */
type Difference = "clock" | "time zone" | "process";
export const differences: readonly Difference[] = ["clock", "time zone", "process"];

/** The changes are global, so overlapping ones would undo each other in the wrong order. */
let queue: Promise<unknown> = Promise.resolve();

/** Runs `work` while this process has another clock, time zone or identity. */
export function withDifference<T>(difference: Difference, work: () => Promise<T>): Promise<T> {
  const done = queue.then(() => {
    const undo = changes[difference]();
    return work().finally(undo);
  });
  queue = done.catch(() => undefined);
  return done;
}

/** Like {@link replaceProperties}, but also affects the named imports of built-in modules. */
export function replaceExports(replacements: readonly Replacement[]): () => void {
  const undo = replaceProperties(replacements);
  syncBuiltinESMExports();
  return () => {
    undo();
    syncBuiltinESMExports();
  };
}
