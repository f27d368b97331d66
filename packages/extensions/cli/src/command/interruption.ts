import { failedError } from "../errors.ts";
import { limitBlockedOutput } from "../terminal/output.ts";

/** The IPC message that a node sends to its parent process, if it has an IPC channel. */
export interface NodeMessage {
  readonly type: "started";
}

/** The environment variable that marks a node as a child of `octopii dev`, sharing its terminal. */
export const supervisedVariable = "OCTOPII_SUPERVISED";

/**
 * Signals within this interval count as one stop request, because a terminal, npm and a supervisor
 * may each send one.
 */
export const signalDebounceMs = 500;

/**
 * How long an interrupted command may take to stop, for example if its disk hangs. Longer than the
 * release of a lock, and shorter than Docker's grace period.
 */
const stopTimeoutMs = 8_000;

/**
 * Calls `run` with a signal that SIGINT or SIGTERM aborts. A second signal exits the process
 * immediately. After the first, the process is killed unless it exits within `stopTimeoutMs`, even
 * if `run` has returned.
 * @param message - The message of the abort reason.
 */
export async function withInterruption<Result>(
  message: string,
  run: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const onSignal = (signal: NodeJS.Signals): void => {
    if (controller.signal.aborted) killProcess(signal);
    setTimeout(killProcess, stopTimeoutMs, signal).unref();
    limitBlockedOutput();
    controller.abort(failedError(message));
  };
  process.on("SIGINT", onSignal).on("SIGTERM", onSignal);
  try {
    return await run(controller.signal);
  } finally {
    process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
  }
}

/** Like {@link withInterruption}, for a command that a signal ends without an error. */
export function runUntilInterrupted(run: (signal: AbortSignal) => Promise<void>): Promise<void> {
  return withInterruption("Interrupted.", (signal) =>
    run(signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    }),
  );
}

/**
 * Ends this process with `signal`. `process.exit()` joins the thread pool, so it would wait for a
 * hung disk forever.
 */
export function killProcess(signal: NodeJS.Signals): never {
  process.removeAllListeners(signal);
  // Windows emits SIGHUP when the console closes, but cannot send it.
  process.kill(process.pid, process.platform === "win32" ? "SIGKILL" : signal);
  // PID 1, such as the main process of a container, survives a signal to itself, so abort instead.
  process.abort();
}
