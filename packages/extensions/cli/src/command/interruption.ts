import { CliError } from "../errors.js";
import { limitBlockedOutput } from "../terminal/output.js";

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

/** Aborts its signal on SIGINT or SIGTERM. A second signal exits the process immediately. */
export class Interruption {
  readonly #controller = new AbortController();
  readonly #message: string;

  /** @param message - The message of the abort reason. */
  constructor(message: string) {
    this.#message = message;
    process.on("SIGINT", this.#onSignal);
    process.on("SIGTERM", this.#onSignal);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Removes the signal handlers. If a signal has already arrived, the process is still killed
   * unless it exits within `stopTimeoutMs` of that signal.
   */
  release(): void {
    process.off("SIGINT", this.#onSignal);
    process.off("SIGTERM", this.#onSignal);
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    if (this.signal.aborted) killProcess(signal);
    setTimeout(killProcess, stopTimeoutMs, signal).unref();
    limitBlockedOutput();
    this.#controller.abort(new CliError("OCTOPII_CLI_FAILED", this.#message));
  };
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
