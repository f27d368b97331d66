import { randomUUID } from "node:crypto";
import { existsSync, rmSync, type Stats, statSync } from "node:fs";
import { getErrorMessage } from "@octopii/common";
import { isStoreError, isStoreRejection } from "@octopii/store";
import type { StoreDescription } from "@octopii/store/admin";
import { systemClock } from "@octopii/system";
import { usageError } from "../command.js";
import { describeFileError, readObject } from "../config/config-file.js";
import { CliError, getExitCode } from "../errors.js";
import { Interruption } from "../interruption.js";
import { ProgressLine } from "../lane/progress.js";
import { defaultTimeoutMs, runQuery } from "../requests.js";
import { type AdminCall, describeStore, formatRowCount } from "./calls.js";
import { describeRejection } from "./edit-row.js";
import { createLineError, type Line, readLines } from "./lines.js";
import { replaceFile } from "./replace-file.js";
import { halve, ImportValidator, isInvalidBatch, toBatches } from "./validate-import.js";

/**
 * For how long a batch with an unknown outcome can safely be sent again. The store keeps its
 * idempotency key for 24 hours, and one hour is left as a margin for clock skew.
 */
const maxPendingMs = 23 * 60 * 60 * 1_000;

/** The options of `octopii data import`. */
export interface ImportOptions {
  readonly dryRun?: true;
  readonly resume?: true;
  readonly checkpoint?: string;
}

type Position = Pick<Line, "number" | "digest">;

/** The content of the checkpoint file, which is durable before each batch is sent. */
interface Checkpoint {
  /** The names of the cluster and its store. */
  readonly target: string;
  /**
   * The store's revision after the last imported batch. `--resume` rejects a store with a lower
   * one, because that store cannot contain the imported rows.
   */
  readonly revision: number;
  /** The last line that is known to be imported. */
  readonly done?: Position | undefined;
  /**
   * The last line of a batch whose outcome is unknown. `--resume` sends that batch again with the
   * same idempotency key, so it is applied at most once.
   */
  readonly pending?: (Position & { idempotencyKey: string; sentAt: number }) | undefined;
}

export async function importRows(
  file: string,
  { dryRun, resume, checkpoint: path = `${file}.checkpoint` }: ImportOptions,
  call: AdminCall,
): Promise<void> {
  const { client, json, io } = call;
  const stats = statInput(file);
  if (!dryRun && !resume && existsSync(path))
    throw usageError(
      `An import of ${file} is unfinished. Pass --resume, or delete ${path} to start over`,
    );
  if (resume && !existsSync(path))
    throw usageError(`${path} does not exist, so the import has finished or never wrote a row`);
  const store = await describeStore(call);
  if (!dryRun && !(await runQuery((timeoutMs) => client.mayEdit({ timeoutMs }), call))) {
    const message =
      'An import needs the admin role. Use a certificate from "octopii certs issue --client NAME --role admin".';
    throw new CliError("OCTOPII_CLI_INVALID_INPUT", message);
  }
  const run = new Import(file, stats, path, store, call);
  try {
    if (resume) await run.resume();
    const valid = await run.validate();
    const rows = dryRun ? valid : await run.write();
    const text = dryRun
      ? `${file} has ${formatRowCount(rows)} and is valid.`
      : `Imported ${formatRowCount(rows)}.`;
    run.close();
    if (run.skippedTables.size > 0)
      io.stderr.write(
        `Skipped the rows of the system tables ${[...run.skippedTables].join(", ")}.\n`,
      );
    io.stdout.write(`${json ? JSON.stringify({ rows }) : text}\n`);
  } catch (error) {
    run.close();
    throw run.explain(error);
  }
}

function statInput(file: string): Stats {
  try {
    if (file !== "-" && statSync(file, { bigint: true }).isFile()) return statSync(file);
  } catch (error) {
    throw usageError(`Cannot import: ${describeFileError(error, file)}`);
  }
  throw usageError(`An import reads its file twice, so ${file} must be a regular file`);
}

class Import {
  /** The system tables whose rows in the file were skipped. */
  readonly skippedTables = new Set<string>();
  readonly #store: StoreDescription;
  readonly #file: string;
  readonly #stats: Stats;
  readonly #checkpointPath: string;
  readonly #call: AdminCall;
  readonly #progress: ProgressLine;
  readonly #interruption = new Interruption("The import was interrupted.");
  #checkpoint: Checkpoint;
  /**
   * False while `resume` checks that the saved checkpoint matches this file and this store. An
   * error in that phase must not advise the user to run `--resume` again.
   */
  #isResumable = true;
  #writtenRows = 0;

  constructor(file: string, stats: Stats, path: string, store: StoreDescription, call: AdminCall) {
    this.#store = store;
    this.#file = file;
    this.#stats = stats;
    this.#checkpointPath = path;
    this.#call = call;
    this.#progress = new ProgressLine(call.io);
    this.#checkpoint = { target: `${call.config.cluster}/${store.name}`, revision: store.revision };
  }

  /**
   * Loads the checkpoint, and sends its pending batch again. Call it before `validate`: if that
   * batch was applied and the application has changed its rows since, it could fail the validation.
   */
  async resume(): Promise<void> {
    this.#isResumable = false;
    const restart = `Delete ${this.#checkpointPath} to import the whole file again`;
    const saved = readObject(this.#checkpointPath, { malformed: restart }) as unknown as Checkpoint;
    const { target, revision, done, pending } = saved;
    if (target !== this.#checkpoint.target || !(revision <= this.#checkpoint.revision))
      throw usageError(
        `${this.#checkpointPath} is for ${target} at revision ${revision} or later. ${restart}`,
      );
    const last = pending ?? done;
    const batch: Line[] = [];
    if (last !== undefined)
      for await (const line of this.#readLines(pending ? (done?.number ?? 0) : last.number - 1))
        if (batch.push(line) && line.number >= last.number) break;
    if (batch.at(-1)?.digest !== last?.digest)
      throw usageError(`${this.#file} has changed up to line ${last?.number}. ${restart}`);
    if (pending !== undefined && systemClock.wallTime() - pending.sentAt > maxPendingMs) {
      const message = `Lines ${batch[0]?.number} to ${pending.number} were sent too long ago for the store to know whether it has applied them. Look at those rows, and import the missing lines from a new file.`;
      throw new CliError("OCTOPII_CLI_FAILED", message);
    }
    this.#checkpoint = saved;
    this.#isResumable = true;
    if (pending === undefined) return;
    await this.#send(batch).catch((error: unknown) => {
      // If `#send` cleared `pending`, the store rejected the batch and has never applied it.
      // Continue, so that its lines are validated and written with the remaining ones.
      if (this.#checkpoint.pending !== undefined) throw error;
    });
    await this.#save();
  }

  /** Validates the lines that are not imported yet, and returns their number. */
  async validate(): Promise<number> {
    const validator = new ImportValidator(this.#file, this.#call);
    let rows = 0;
    for await (const batch of this.#readBatches("Validating")) {
      await validator.validate(batch);
      rows += batch.length;
    }
    return rows;
  }

  /** Writes the lines that are not imported yet, and returns how many this process has written. */
  async write(): Promise<number> {
    try {
      for await (const batch of this.#readBatches("Importing")) await this.#writeBatch(batch);
    } catch (error) {
      const { done, pending } = this.#checkpoint;
      // Save the progress. If that fails, the previous checkpoint is still safe to resume from.
      if (done ?? pending) await this.#save().catch(() => undefined);
      else rmSync(this.#checkpointPath, { force: true });
      throw error;
    }
    rmSync(this.#checkpointPath, { force: true });
    return this.#writtenRows;
  }

  /** Adds to an error what has been imported, and how to continue. */
  explain(cause: unknown): unknown {
    if (!this.#isResumable) return cause;
    const { done, pending } = this.#checkpoint;
    const state = [
      done && `Lines 1 to ${done.number} are imported.`,
      pending && `Lines ${(done?.number ?? 0) + 1} to ${pending.number} may be imported.`,
      (done ?? pending) ? "Run the command with --resume to continue." : "Nothing was imported.",
    ];
    const problem = isStoreRejection(cause) ? describeRejection(cause) : getErrorMessage(cause);
    const message = `${problem.replace(/\.$/, "")}. ${state.filter(Boolean).join(" ")}`;
    const isInput = getExitCode(cause) === 2;
    return new CliError(isInput ? "OCTOPII_CLI_INVALID_INPUT" : "OCTOPII_CLI_FAILED", message);
  }

  close(): void {
    this.#progress.clear();
    this.#interruption.release();
  }

  /**
   * Yields the rows after line number `after`. Skips those in the system tables of modules, which
   * cannot be edited but appear in a file that was exported with `--backup`.
   */
  async *#readLines(after: number): AsyncGenerator<Line> {
    const system = new Set(this.#store.tables.flatMap((one) => (one.isSystem ? [one.name] : [])));
    for await (const line of readLines(this.#file, after)) {
      const { table } = line.edit;
      if (system.has(table) && table[0] !== "$") this.skippedTables.add(table);
      else yield line;
    }
  }

  async *#readBatches(step: string): AsyncGenerator<Line[]> {
    const { size, mtimeMs, ino } = this.#stats;
    for await (const batch of toBatches(this.#readLines(this.#checkpoint.done?.number ?? 0))) {
      // Check for Ctrl-C only between batches, so that the outcome of each batch is known.
      this.#interruption.signal.throwIfAborted();
      const now = statSync(this.#file);
      if (now.size !== size || now.mtimeMs !== mtimeMs || now.ino !== ino)
        throw new CliError("OCTOPII_CLI_FAILED", `${this.#file} changed during the import.`);
      yield batch;
      const transferredBytes = Math.min(size, batch.at(-1)?.end ?? 0);
      this.#progress.update(step, { transferredBytes, totalBytes: size });
    }
  }

  async #writeBatch(batch: readonly Line[]): Promise<void> {
    const { number, digest } = batch.at(-1) as Line;
    const pending = {
      number,
      digest,
      idempotencyKey: randomUUID(),
      sentAt: systemClock.wallTime(),
    };
    await this.#save({ ...this.#checkpoint, pending });
    try {
      await this.#send(batch);
    } catch (error) {
      // The idempotency key is new, so no earlier attempt can have applied this batch. If this
      // attempt definitely failed, the batch is no longer pending.
      if (Object(error).outcome === "failed")
        this.#checkpoint = { ...this.#checkpoint, pending: undefined };
      if (!isStoreError(error, "OCTOPII_TOO_LARGE") || error.outcome !== "failed") throw error;
      if (batch.length === 1) throw createLineError(this.#file, number, error.message);
      for (const half of halve(batch)) await this.#writeBatch(half);
    }
  }

  /**
   * Sends the pending batch. Clears `pending` if the store applies it or rejects its rows. After
   * any other error, such as a timeout, it stays pending, because an earlier attempt may have
   * succeeded.
   */
  async #send(batch: readonly Line[]): Promise<void> {
    const { client, timeoutMs = defaultTimeoutMs } = this.#call;
    const { target, pending } = this.#checkpoint;
    const { number, digest, idempotencyKey } = pending as NonNullable<typeof pending>;
    try {
      const edits = batch.map(({ edit }) => edit);
      const revision = await client.edit(edits, { timeoutMs, idempotencyKey });
      this.#checkpoint = { target, revision, done: { number, digest } };
      this.#writtenRows += batch.length;
    } catch (error) {
      if (isStoreRejection(error) || isInvalidBatch(error))
        this.#checkpoint = { ...this.#checkpoint, pending: undefined };
      throw error;
    }
  }

  async #save(state: Checkpoint = this.#checkpoint): Promise<void> {
    try {
      await replaceFile(this.#checkpointPath, [JSON.stringify(state)]);
    } catch (error) {
      const message = `Cannot record the progress: ${getErrorMessage(error).replace(/\.$/, "")}. Pass a writable path to --checkpoint.`;
      throw new CliError("OCTOPII_CLI_FAILED", message);
    }
    this.#checkpoint = state;
  }
}
