import type { Clock } from "@octopii/interfaces";

/** Runs synchronous code in which `Date.now()` and `new Date()` return the time of `clock`. */
export function runWithDate(clock: Clock, run: () => unknown): unknown {
  const original = Date;
  const now = (): number => clock.wallTime();
  globalThis.Date = new Proxy(original, {
    construct: (target, args, type) =>
      Reflect.construct(target, args.length ? args : [now()], type),
    get: (target, name) => (name === "now" ? now : Reflect.get(target, name)),
  });
  try {
    return run();
  } finally {
    globalThis.Date = original;
  }
}
