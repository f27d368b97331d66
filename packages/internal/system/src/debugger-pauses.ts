/** The event loop is sampled this often. */
const sampleIntervalMs = 100;
/** While the inspector is open, a longer gap between two samples counts as a pause. */
const maxGapMs = 300;
/**
 * After a pause, the wall clock runs this much faster until it is correct again. A holder renews
 * its lease early enough for that speed.
 */
const catchUpRate = 0.2;

/** The time that a debugger has paused the process. */
interface Pauses {
  readonly totalMs: number;
  /** The part of `totalMs` that the wall clock has not made up for yet. */
  readonly wallLagMs: number;
}

// Every package bundles its own copy of this module, and their clocks must agree.
const key = Symbol.for("octopii.debuggerPauses");
const shared = globalThis as { [key]?: () => Pauses };
const noPauses: Pauses = { totalMs: 0, wallLagMs: 0 };

/** Returns zeros unless {@link excludeDebuggerPauses} was called. */
export const readPauses = (): Pauses => shared[key]?.() ?? noPauses;

/** Whether pauses are excluded, and a debugger can attach. Watchdogs must then not run. */
export const isDebugging = (): boolean => shared[key] !== undefined && isInspectorOpen();

/**
 * Makes the system clock and its timers stand still while a debugger pauses this process. It is for
 * development only: a lease is not safe if its holder's clock stops and its grantor's does not.
 */
export function excludeDebuggerPauses(): void {
  if (shared[key] !== undefined) return;
  const pauses = { ...noPauses };
  // Unlike `performance.now()`, the uptime is not advanced by a test's fake timers.
  let sampledAt = process.uptime() * 1_000;
  const sample = (): Pauses => {
    const now = process.uptime() * 1_000;
    const gapMs = now - sampledAt;
    sampledAt = now;
    const pauseMs = gapMs > maxGapMs && isInspectorOpen() ? gapMs - sampleIntervalMs : 0;
    pauses.totalMs += pauseMs;
    pauses.wallLagMs = Math.max(0, pauses.wallLagMs + pauseMs - (gapMs - pauseMs) * catchUpRate);
    return pauses;
  };
  shared[key] = sample;
  setInterval(sample, sampleIntervalMs).unref();
}

/** Loads `node:inspector` on demand, because a build of Node.js may lack it. */
const isInspectorOpen = (): boolean =>
  process.features.inspector && process.getBuiltinModule?.("node:inspector").url() !== undefined;
