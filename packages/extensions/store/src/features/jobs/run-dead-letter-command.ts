import { encodeKey } from "../../data/encoding/keys.ts";
import { encodeValue, readValue } from "../../data/encoding/values.ts";
import type { EngineReader } from "../../data/engine/engine.ts";
import type { DeadLetter } from "../../definition/jobs.ts";
import { maxInterruptions } from "../../execution/executor/attempts.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import { listManifests } from "../../schema/manifest.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { isMatching, readSchema } from "../../schema/stored-schema.ts";
import { scheduleTimer } from "../timers/queue.ts";
import { decodeJobInput, type StoredInput } from "./job-input.ts";
import type { JobHost, JobRow, JobWriter } from "./job-rows.ts";
import { deadLetterKeyPrefix } from "./shared.ts";

/** The log times at which the last {@link maxInterruptions} leaders started, oldest first. */
const leaderStartsKey = encodeKey("$settings", "leaderStarts");

type Reader = Pick<EngineReader, "get">;

const readLeaderStarts = (reader: Reader): number[] => readValue(reader, leaderStartsKey) ?? [];

/** Records a new leader for {@link mayHaveStoppedLeaders}, if any job type has a command. */
export function recordLeaderStart(tx: Transaction, { releaseGate }: JobHost): void {
  const manifests = [releaseGate.manifest, ...listManifests(tx)];
  const types = manifests.flatMap(({ jobs }) => [...jobs.values()]);
  if (types.every(({ policy }) => policy.onDeadLetter === undefined)) return;
  const starts = [...readLeaderStarts(tx.reader), tx.now];
  tx.write(leaderStartsKey, encodeValue(starts.slice(-maxInterruptions)));
}

/**
 * Whether {@link maxInterruptions} leaders have started during a job's last attempt.
 *
 * The guard cannot stop a command that runs out of memory, and one that blocks until the guard ends
 * it can cost the leadership. Nothing commits then, so every next leader would end the same attempt
 * and stop too. The command of such a job therefore runs as a timer, whose attempts are counted.
 */
export function mayHaveStoppedLeaders(
  reader: Reader,
  job: { startedAt?: number | undefined },
): boolean {
  const startedAt = job.startedAt ?? Infinity;
  return readLeaderStarts(reader).filter((at) => at >= startedAt).length >= maxInterruptions;
}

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
  writer: JobWriter,
  id: string,
  job: JobRow,
): void {
  const { tx, host } = writer;
  const command = host.policies.get(job.name)?.onDeadLetter;
  if (command === undefined) return;
  const { clock, logger } = parts;

  const startedAt = clock.now();
  const stored = writer.getInput(id) as StoredInput;
  // Decode for each use, because a command may change its input before it throws.
  const read = (): DeadLetter => ({
    id,
    input: decodeJobInput(stored),
    error: job.error?.message ?? "",
  });
  writer.flush();
  try {
    tx.attemptWithReserve(host.maxCallBytes, () => {
      if (!mayHaveStoppedLeaders(tx.reader, job) && tryCommand(parts, tx, command, read())) return;
      // This node need not have the command. The timer starts with one failed attempt, so that its
      // first run is counted and guarded, because the command may have crashed leaders.
      const timer = { key: deadLetterKeyPrefix + id, afterMs: 0 };
      scheduleTimer(tx, host.random, timer, command, read(), 1);
    });
  } catch (error) {
    logger.error({ id, job: job.name, command, error }, "Dead letter's command cannot be retried");
  }
  writer.commandMs += clock.now() - startedAt;
}

/** Returns whether the command has succeeded. Otherwise it has written nothing. */
function tryCommand(
  { definition, handlers, filterFailure }: StoreParts,
  tx: Transaction,
  command: string,
  input: DeadLetter,
): boolean {
  // An older worker may report during a migration, when no handler may run.
  const schema = readSchema(tx.reader);
  if (schema !== undefined && !isMatching(schema, definition.version)) return false;
  // A timer retries this command if it fails, so this attempt keeps no writes.
  const { keptWrites } = tx;
  tx.keptWrites = undefined;
  try {
    // Always guard it, because each new leader would expire the same lease and run it again.
    tx.attempt(() => handlers.watchdog.guard(() => handlers.runOwnCommand(tx, command, input)));
    return true;
  } catch (error) {
    // The command has no caller, so only the log line matters.
    filterFailure(error, "commands", command);
    return false;
  } finally {
    tx.keptWrites = keptWrites;
  }
}
