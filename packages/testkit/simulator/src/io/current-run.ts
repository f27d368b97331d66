import { aString, checkArgument } from "@octopii/common";

/** Captured at load time, so that a test's fake timers do not replace it. */
const { setImmediate } = globalThis;

/** Receives the events of a run that bypass its injected dependencies. */
export interface RunListener {
  /** Called for an unhandled promise rejection. */
  unhandledRejection(reason: unknown): void;
  sometimes(name: string): void;
}

/**
 * The run that executed last. Runs on one thread alternate, one macrotask each, and Node.js reports
 * unhandled rejections after each macrotask, so a rejection belongs to this run.
 */
let current: RunListener | null = null;
const running = new Set<RunListener>();

function report(reason: unknown): void {
  for (const listener of current === null ? running : [current])
    listener.unhandledRejection(reason);
}

/** Attributes subsequent events to this run. */
export function setCurrentRun(listener: RunListener): void {
  current = listener;
}

/**
 * Executes `run`. Meanwhile, unhandled rejections go to `listener` instead of ending the process.
 */
export async function runWithListener<Result>(
  listener: RunListener,
  run: () => Promise<Result>,
): Promise<Result> {
  if (running.size === 0) process.on("unhandledRejection", report);
  running.add(listener);
  setCurrentRun(listener);
  try {
    return await run();
  } finally {
    // Let Node.js report the rejections of the last events.
    await new Promise((resolve) => setImmediate(resolve));
    running.delete(listener);
    if (current === listener) current = null;
    if (running.size === 0) process.off("unhandledRejection", report);
  }
}

/**
 * Records that a state machine or workload reached this point, by incrementing `reached[name]` in
 * the run's result. If no seed reaches a mark, that case is untested. Does nothing outside a run.
 */
export function sometimes(name: string): void {
  checkArgument("sometimes()", "name", name, aString);
  current?.sometimes(name);
}
