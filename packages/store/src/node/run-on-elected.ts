import type { Logger } from "@octopii/interfaces";
import type { ModuleDefinition } from "../definition/definition.js";
import { endAttempt, maxInterruptions } from "../execution/executor/attempts.js";
import type { Handlers } from "../execution/executor/handlers.js";
import type { Transaction } from "../execution/executor/transaction.js";

interface Parts {
  readonly definition: ModuleDefinition;
  readonly handlers: Handlers;
  readonly logger: Logger;
}

/**
 * A handler that throws is rolled back and logged. It must not keep the cluster from working.
 * @param interruptions - The result of `beginAttempt`, which has been committed.
 */
export function runOnElected(tx: Transaction, parts: Parts, interruptions: number): void {
  const { definition, handlers, logger } = parts;
  const isSkipped = interruptions >= maxInterruptions;
  if (isSkipped)
    logger.error({ interruptions }, "onElected skipped: earlier leaders stopped in it");
  let hasFailed = isSkipped;
  for (const handler of isSkipped ? [] : definition.onElected) {
    const run = () => tx.attempt(() => handlers.run(tx, "onElected", handler));
    try {
      if (interruptions === 0) run();
      else handlers.guard(run);
    } catch (error) {
      hasFailed = true;
      logger.error({ error }, "onElected failed");
    }
  }
  endAttempt(tx, "onElected", hasFailed && interruptions > 0);
}
