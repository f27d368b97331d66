import { CliError } from "../errors.js";

/** Aborts its signal on SIGINT or SIGTERM. A second signal exits the process immediately. */
export class Interruption {
  readonly #controller = new AbortController();

  constructor() {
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

  readonly #onSignal = (): void => {
    if (this.signal.aborted) process.exit(1);
    this.#controller.abort(
      new CliError(
        "OCTOPII_CLI_INTERRUPTED",
        "Interrupted. Send the file again to resume the transfer.",
      ),
    );
  };
}
