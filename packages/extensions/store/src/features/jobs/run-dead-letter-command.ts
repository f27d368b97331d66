import type { DeadLetter } from "../../definition/jobs.js";
import type { Transaction } from "../../execution/executor/transaction.js";
import type { StoreParts } from "../../schema/store-parts.js";
import { getSchema, isMatching } from "../../schema/stored-schema.js";
import { decodeJobInput, type StoredInput } from "./job-input.js";
import type { JobRow, JobWriter } from "./job-rows.js";
import type { JobHost } from "./job-table.js";
import { deadLetterKeyPrefix } from "./shared.js";

/**
 * Runs the `onDeadLetter` command of a job that `writer` has just made a dead letter.
 *
 * The command may throw, need an index that is being built, or exist only in another member's
 * release. Failing the transaction would keep the job active forever, and dropping the command
 * would lose the application's record of the failure. The command therefore becomes a timer, which
 * waits, is retried, and finally becomes a dead letter of its own.
 */
export function runDeadLetterCommand(
  parts: StoreParts,
  host: JobHost,
  writer: JobWriter,
  id: string,
  job: JobRow,
): void {
  const command = host.policies.get(job.name)?.onDeadLetter;
  if (command === undefined) return;
  const { clock, logger } = parts;
  const { tx } = writer;
  const startedAt = clock.now();
  const stored = writer.getInput(id) as StoredInput;
  // Decode for each use, because a command may change its input before it throws.
  const read = (): DeadLetter => ({
    id,
    input: decodeJobInput(stored),
    error: job.error?.message ?? "",
  });
  writer.flush(host);
  try {
    tx.attemptWithReserve(host.maxCallBytes, () => {
      if (!tryCommand(parts, tx, command, read()))
        host.startTimer(tx, deadLetterKeyPrefix + id, command, read());
    });
  } catch (error) {
    logger.error({ id, job: job.name, command, error }, "Dead letter's command cannot be retried");
  }
  writer.commandMs += clock.now() - startedAt;
}

/** Returns whether the command has succeeded. Otherwise it has written nothing. */
function tryCommand(
  { definition, handlers, logFailure }: StoreParts,
  tx: Transaction,
  command: string,
  input: DeadLetter,
): boolean {
  // An older worker may report during a migration, when no handler may run.
  const schema = getSchema(tx);
  if (schema !== undefined && !isMatching(schema, definition.version)) return false;
  try {
    // Always guard it, because each new leader would expire the same lease and run it again.
    tx.attempt(() => handlers.guard(() => handlers.runOwnCommand(tx, command, input)));
    return true;
  } catch (error) {
    logFailure(error, `commands.${command}`);
    return false;
  }
}
