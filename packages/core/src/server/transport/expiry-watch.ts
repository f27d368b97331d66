import { checkValidity } from "@octopii/certificates";
import type { Clock, Logger, TlsCredentials } from "@octopii/interfaces";
import type { Task } from "../../runtime/task.js";
import type { TaskGroup } from "../../runtime/task-group.js";

/**
 * Certificates are valid for days at least, so two checks a day warn in time without flooding the
 * log.
 */
const intervalMs = 12 * 60 * 60 * 1000;

/** What an {@link ExpiryWatch} needs from its node. */
export interface ExpiryWatchDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tasks: TaskGroup;
}

/** Periodically checks the node's certificate, and warns before and after it expires. */
export class ExpiryWatch {
  readonly #dependencies: ExpiryWatchDependencies;
  #task: Task<never>;

  /** Runs the first check immediately. */
  constructor(credentials: TlsCredentials, dependencies: ExpiryWatchDependencies) {
    this.#dependencies = dependencies;
    this.#task = this.#start(credentials.certificate);
  }

  /** Watches a new certificate instead of the current one. */
  replace(credentials: TlsCredentials): void {
    this.close();
    this.#task = this.#start(credentials.certificate);
  }

  close(): void {
    this.#task.cancel();
  }

  #start(certificate: string): Task<never> {
    const { clock, logger, tasks } = this.#dependencies;
    return tasks.spawn(
      async ({ sleep }) => {
        for (;;) {
          const { state, message, remainingMs } = checkValidity(certificate, { clock });
          if (state !== "valid")
            logger.warn(
              { state, remainingMs },
              `${message.replace(/\.$/, "")}. Run "octopii certs rotate".`,
            );
          await sleep(intervalMs);
        }
      },
      { name: "certificate watch", onClose: "cancel" },
    );
  }
}
