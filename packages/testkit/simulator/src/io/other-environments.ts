import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

/** Changes the year, the month, the day, the weekday, the hour and the minute. */
const clockShiftMs = ((400 * 24 + 13) * 60 + 31) * 60_000;

/** Each function makes this process resemble another replica's, and returns an undo function. */
const changes: Record<Difference, () => () => void> = {
  clock() {
    const real = Date;
    return replaceDate(() => real.now() + clockShiftMs);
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
    const undoProcess = replaceExports(process, { pid: process.pid + 1, env: {} });
    const undoHost = replaceExports(os, { hostname: () => "another-host" });
    return () => {
      undoHost();
      undoProcess();
    };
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

/** Makes `Date` read the time from `now`, and returns a function that restores it. */
export function replaceDate(now: () => number): () => void {
  const real = Date;
  const shifted = new Proxy(real, {
    apply: () => new real(now()).toString(),
    construct: (_, args, target) => Reflect.construct(real, args.length ? args : [now()], target),
    get: (_, key) => (key === "now" ? now : Reflect.get(real, key)),
  });
  return replace(globalThis, { Date: shifted });
}

/** Replaces own or inherited properties, and returns a function that restores them. */
export function replace(target: object, values: object): () => void {
  const before = Object.keys(values).map((key) => ({
    key,
    own: Object.getOwnPropertyDescriptor(target, key),
  }));
  Object.defineProperties(
    target,
    Object.getOwnPropertyDescriptors(values) as PropertyDescriptorMap,
  );
  return () => {
    for (const { key, own } of before)
      if (own === undefined) Reflect.deleteProperty(target, key);
      else Object.defineProperty(target, key, own);
  };
}

/** Like {@link replace} for a built-in module. It also affects named imports. */
export function replaceExports(target: object, values: object): () => void {
  const undo = replace(target, values);
  syncBuiltinESMExports();
  return () => {
    undo();
    syncBuiltinESMExports();
  };
}
