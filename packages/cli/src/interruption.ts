import { CliError } from "./errors.js";
import { killProcess } from "./kill-process.js";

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

  release(): void {
    process.off("SIGINT", this.#onSignal);
    process.off("SIGTERM", this.#onSignal);
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    if (this.signal.aborted) killProcess(signal);
    this.#controller.abort(new CliError("OCTOPII_CLI_FAILED", this.#message));
  };
}
