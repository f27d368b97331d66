import { RetryAfterError } from "../../../../packages/extensions/store/src/index.ts";
import type { Scheduler } from "../../../../packages/interfaces/src/index.ts";
import { sleep } from "../../../../packages/internal/common/src/index.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { JobHandler } from "./define-build.ts";

/** Creates the job handlers of all workers, and checks that a deploy repeats no finished work. */
export class JobRunner {
  /** The orders whose handler has returned without calling `complete`. */
  readonly returned: Set<number> = new Set();
  /** The orders that must not run again. */
  readonly #finished = new Set<number>();
  readonly #isFaultFree: boolean;
  #repeated: number | undefined;

  constructor(isFaultFree: boolean) {
    this.#isFaultFree = isFaultFree;
  }

  /** Even orders end by returning, and odd ones with a command. */
  createHandler(scheduler: Scheduler, process: "node" | "client"): JobHandler {
    return async (input, { signal, complete }) => {
      const { number } = input;
      if (this.#finished.has(number)) this.#repeated ??= number;
      // A client is not restarted with the nodes, so its long jobs span a migration.
      await sleep(scheduler, process === "client" || number % 3 === 0 ? 800 : 50, signal);
      signal.throwIfAborted();
      if (number % 2 === 0) {
        this.returned.add(number);
        // A fault can lose a report, and so can the shutdown of a node that has no leader.
        if (this.#isFaultFree && process === "client") this.#finished.add(number);
        return;
      }
      await Reflect.get(
        complete as object,
        "finish",
      )(input).catch((cause: unknown) => {
        // Backoff after many outages would outlast the checks of the healed cluster.
        throw new RetryAfterError(100, { cause });
      });
    };
  }

  /** @throws {OracleViolation} `repeated job`. */
  check(): void {
    if (this.#repeated === undefined) return;
    const message = `job ${this.#repeated} had finished, and ran again although nothing failed`;
    throw new OracleViolation("repeated job", message);
  }
}
