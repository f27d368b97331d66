/** The real one, whatever fake timers a test puts in its place later. */
const { setImmediate } = globalThis;

/** A run, as far as it is told of what comes through no port. */
export interface RunEars {
  /** A promise was rejected, and nobody has handled it. */
  stray(reason: unknown): void;
  sometimes(name: string): void;
}

/** Runs of one thread take turns, a macrotask each, and Node.js reports rejections at the end of each: whoever ran last is meant. */
let current: RunEars | null = null;
const running = new Set<RunEars>();

function report(reason: unknown): void {
  for (const ears of current === null ? running : [current]) ears.stray(reason);
}

/** What happens from now on is this run's. */
export function takeTurn(ears: RunEars): void {
  current = ears;
}

/** Does a run, during which a rejection that nobody handles does not end the process. */
export async function listening<Result>(
  ears: RunEars,
  run: () => Promise<Result>,
): Promise<Result> {
  if (running.size === 0) process.on("unhandledRejection", report);
  running.add(ears);
  takeTurn(ears);
  try {
    return await run();
  } finally {
    // Those of the last events have not been reported yet.
    await new Promise((resolve) => setImmediate(resolve));
    running.delete(ears);
    if (current === ears) current = null;
    if (running.size === 0) process.off("unhandledRejection", report);
  }
}

/**
 * Counts, in `reached` of the run's result, that a state machine or a workload got here: a mark that no seed hits is something that was not tested.
 * Does nothing outside of a run.
 */
export function sometimes(name: string): void {
  current?.sometimes(name);
}
