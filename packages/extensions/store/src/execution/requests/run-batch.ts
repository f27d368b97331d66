import type { Clock } from "@octopii/interfaces";
import { createUnavailableError, isStoreError, mustWait } from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";
import type { Table } from "../../definition/table.ts";
import type { FilterFailure } from "../executor/failure-filter.ts";
import type { Handlers, RunAll } from "../executor/handlers.ts";
import type { ReadTransaction, Transaction } from "../executor/transaction.ts";
import type { Watchdog } from "../executor/watchdog.ts";
import {
  type Batch,
  type BatchResponse,
  type Call,
  checkLeaseCommand,
  getSize,
  pack,
  type Result,
  safeBatchBytes,
  unpack,
} from "./batch.ts";
import { getFingerprint, runWithKey } from "./idempotency.ts";
import { encodeError } from "./wire-error.ts";

/** Runs the handler of a command in a transaction. */
export type RunCommand = (tx: Transaction, name: string, input: unknown) => unknown;

/**
 * Lets consecutive calls share a fixed cost. Normally, calls of one command can run together
 * through its `runAll`. But if an earlier attempt got no response, one of the calls may have
 * crashed or blocked a leader. They then run one by one under `Watchdog.guard`, and share its
 * watchdog, the thread that enforces the time limit.
 */
export interface Sharing {
  readonly findRunAll?: Handlers["findRunAll"];
  readonly shareWatchdog?: Watchdog["share"];
}

/** What a batch needs from its node. */
interface BatchHost {
  readonly clock: Clock;
  readonly filterFailure: FilterFailure;
}

/** The results that a batch has after one of its transactions. */
export interface BatchSlice extends BatchResponse {
  /** Set if this transaction ran some calls, and the response has room for more. */
  readonly canResume?: boolean;
}

/**
 * How long the results of a batch are kept to answer retries. A batch whose time is further than
 * this from the leader's is not run.
 */
const recordRetentionMs = 120_000;
/** Beyond this total size, the oldest records expire early. */
const maxRecordBytes = 64 * 1024 * 1024;
/**
 * A transaction starts no command after this long, so that slow handlers delay neither Raft
 * heartbeats nor the batches of other callers.
 */
const maxRunMs = 3;
/** The same under a shared watchdog, whose thread can take this long to start on a busy host. */
const maxWatchedRunMs = 10;
/** The most calls passed to one `runAll`, during which `maxRunMs` cannot be checked. */
const maxRunAllCalls = 64;
const rowOverheadBytes = 64;
/** How many old records each batch deletes while the records exceed `maxRecordBytes`. */
const expiredRecordsPerBatch = 4;

const recordsTable = "$requests";
type Records = Table<Result[], [number, string]>;
const getRecords = (tx: Transaction): Records => tx.table(recordsTable);

/** Returns the response of a batch that has already run. */
export function findResponse(view: ReadTransaction, batch: Batch): BatchResponse | undefined {
  const results = view.table<Result[], [number, string]>(recordsTable).get([batch.time, batch.id]);
  return results && { time: view.now, results };
}

/** Whether the batch's time is within the period in which records are kept. */
export const canRecord = (tx: Transaction, { time }: Batch): boolean =>
  time >= tx.requests[1] && Math.abs(tx.now - time) <= recordRetentionMs;

/** Stores the results of a batch in place of `replaced`, which is its current record. */
export function writeRecord(
  tx: Transaction,
  batch: Batch,
  results: Result[],
  replaced: readonly Result[] | undefined,
  records: Records = getRecords(tx),
): void {
  const [bytes, keptFrom] = tx.requests;
  records.set([batch.time, batch.id], results);
  const growthBytes = getRecordSize(results) - (replaced ? getRecordSize(replaced) : 0);
  tx.requests = [bytes + growthBytes, keptFrom];
  if (tx.requests[0] > maxRecordBytes) deleteExpiredRecords(tx, expiredRecordsPerBatch);
}

/**
 * Runs the commands of a batch at most once. Their results are recorded in one row, in the same log
 * entry as their writes, and a retry gets the recorded results.
 *
 * Records expire, so a missing record does not prove that a batch is new. They are keyed by the
 * time that the caller gave the batch, and deleted in that order. `keptFrom` in `tx.requests` is
 * later than every deleted record, and an older batch gets null results instead of running. A wrong
 * clock can thus cause a refusal, but never a second execution.
 *
 * One transaction may run only the first calls. Once the caller has received their results, it
 * sends the other calls in a batch with a new ID. Resuming the old batch after that would run them
 * twice.
 * @param isResumed - Whether to run the calls after the recorded ones. Set it only if the caller
 *   cannot have received the record: `QueuedBatch` does so for its next transaction, while it holds
 *   back the response. It is also safe if `run` always throws, because then no command runs.
 */
export function runBatch(
  tx: Transaction,
  batch: Batch,
  run: RunCommand,
  host: BatchHost,
  sharing?: Sharing,
  isResumed = false,
): BatchSlice {
  const { now: time } = tx;
  const records = getRecords(tx);
  const recorded = records.get([batch.time, batch.id]);
  if (recorded !== undefined && !isResumed) return { time, results: recorded };
  const [, keptFrom] = tx.requests;
  // The caller dates its next batch by the response's time, which must not precede `keptFrom`.
  if (!canRecord(tx, batch)) return { time: Math.max(time, keptFrom), results: null };
  const record = (getResults: () => Result[]): BatchSlice =>
    tx.attempt(() => {
      const results = getResults();
      writeRecord(tx, batch, results, recorded, records);
      const hasMore =
        results.length > (recorded?.length ?? 0) && results.length < batch.calls.length;
      return hasMore && getRecordSize(results) < safeBatchBytes
        ? { time, results, canResume: true }
        : { time, results };
    });
  // The writes and the record together may exceed the size of a log entry. If so, roll back and run
  // only the first command. If even that does not fit, record the error as its result.
  for (let calls = batch.calls; ; calls = calls.slice(0, 1)) {
    try {
      return record(() => runCalls(tx, calls, run, host, sharing, recorded));
    } catch (error) {
      if (recorded !== undefined) return { time, results: recorded };
      if (calls.length !== 1) continue;
      const failure = record(() => [[encodeError(error)]]);
      tx.repeatKeptWritesThatFit();
      return failure;
    }
  }
}

function runCalls(
  tx: Transaction,
  calls: readonly Call[],
  run: RunCommand,
  { clock, filterFailure }: BatchHost,
  sharing: Sharing | undefined,
  recorded: readonly Result[] = [],
): Result[] {
  const shareWatchdog = sharing?.shareWatchdog;
  const isWatched = shareWatchdog !== undefined && canShareWatchdog(calls[recorded.length]);
  let deadline: number | undefined;
  const results = [...recorded];
  let bytes = getRecordSize(recorded);
  /** The end of the last group passed to `runAll`. If that failed, its calls run one by one. */
  let triedEnd = 0;
  const runNext = (): boolean => {
    deadline ??= clock.now() + (isWatched ? maxWatchedRunMs : maxRunMs);
    const start = results.length;
    const call = calls[start] as Call;
    tx.traceContext = call[4];
    const runAll = start < triedEnd ? undefined : sharing?.findRunAll?.(call[0]);
    let next: Result[] | undefined;
    if (runAll !== undefined) {
      triedEnd = findRunAllEnd(calls, start);
      if (triedEnd > start + 1) next = tryRunAll(tx, calls.slice(start, triedEnd), runAll);
    }
    try {
      next ??= [runCall(tx, call, run)];
    } catch (error) {
      // The earlier commands may have filled the log entry. Stop without a result for this one, so
      // that the caller sends it again at the start of a new batch.
      if (start > 0 && isStoreError(error, "OCTOPII_TOO_LARGE")) return false;
      // The caller also resends a call that must wait, so only its last attempt keeps writes.
      if (!mustWait(error)) tx.repeatKeptWrites();
      next = [[encodeError(filterFailure(error, "commands", call[0]))]];
    }
    // The store's revision numbers the changes to the application's tables, and each command that
    // writes gets the next one. `runAll` is a single call of a handler, so its calls share one.
    tx.endRevision();
    for (const result of next) {
      results.push(result);
      bytes += getSize(result);
    }
    if (shareWatchdog && canShareWatchdog(calls[results.length]) !== isWatched) return false;
    return bytes < safeBatchBytes && clock.now() < deadline && results.length < calls.length;
  };
  let canContinue = results.length < calls.length;
  if (isWatched) shareWatchdog(tx, runNext);
  else while (canContinue) canContinue = runNext();
  return results;
}

/**
 * Whether a call may run under `Watchdog.share`, which can terminate it at any statement.
 * That is true of the application's commands and two built-ins. The other built-in commands may
 * take long, or change state outside the transaction, which a rollback would not undo.
 */
function canShareWatchdog(call: Call | undefined): boolean {
  if (call === undefined) return false;
  const [name] = call;
  return name[0] !== "$" || name === "$jobs.complete" || name === "$jobs.enqueue";
}

/**
 * Returns the end index of the consecutive calls from `start` that can share one `runAll`: they
 * call the same command, and have no idempotency key, lease or trace.
 */
function findRunAllEnd(calls: readonly Call[], start: number): number {
  const [name] = calls[start] as Call;
  let end = start;
  const canShare = (call: Call | undefined): boolean =>
    call?.[0] === name && call[2] === undefined && call[3] === undefined && call[4] === undefined;
  while (end < start + maxRunAllCalls && canShare(calls[end])) end++;
  return end;
}

/**
 * Runs calls through `runAll`. On any error, rolls back and returns undefined. The caller then runs
 * them one by one, so that only the faulty call fails.
 */
function tryRunAll(tx: Transaction, calls: Call[], runAll: RunAll): Result[] | undefined {
  try {
    const inputs = calls.map((call) => unpack(call[1]));
    return tx.attemptIfSpace(() => runAll(tx, inputs));
  } catch {
    return undefined;
  }
}

function runCall(tx: Transaction, call: Call, run: RunCommand): Result {
  const [name, packed, key, lease] = call;
  tx.keptWrites = [];
  if (lease !== undefined) run(tx, checkLeaseCommand, lease);
  const input = unpack(packed);
  const execute = () => pack(run(tx, name, input), "The result");
  // `attempt` undoes the writes of a function that throws. `attemptIfSpace` also undoes them, and
  // throws `NO_SPACE`, if space is short and they grow the data beyond a small allowance.
  if (key === undefined) return tx.attemptIfSpace(execute);
  // A rejection is the command's answer, so it is stored under the idempotency key like a result.
  // Any other error stores nothing, and a retry with the key runs the command again.
  const executeOrReject = (): Result => {
    try {
      return tx.attemptIfSpace(execute);
    } catch (error) {
      if (!isRejection(error)) throw error;
      tx.repeatKeptWrites();
      return [encodeError(error)];
    }
  };
  // No check of the space here: `runWithKey` decides whether the key's own rows need one.
  const fingerprint = getFingerprint(name, input);
  return tx.attempt(() => runWithKey(tx, key, fingerprint, executeOrReject));
}

/** Returns when the first record expires, or Infinity if there is none. */
export function findRecordExpiry(view: ReadTransaction): number {
  const [first] = view.table<Result[], [number, string]>(recordsTable).keys({ limit: 1 });
  return first === undefined ? Infinity : first[0] + recordRetentionMs;
}

/** Deletes up to `limit` expired records. Returns whether there are more. */
export function deleteExpiredRecords(tx: Transaction, limit: number): boolean {
  let [bytes, keptFrom] = tx.requests;
  const records = getRecords(tx);
  const lt: [number] = [bytes > maxRecordBytes ? tx.now : tx.now - recordRetentionMs];
  const { entries, cursor } = records.page({ lt, limit });
  for (const { key, value } of entries) {
    records.delete(key);
    bytes -= getRecordSize(value);
    // A retry of this batch would now look new. Raising `keptFrom` makes `runBatch` refuse it.
    keptFrom = Math.max(keptFrom, key[0] + 1);
  }
  tx.requests = [bytes, keptFrom];
  return cursor !== undefined;
}

const getRecordSize = (results: readonly Result[]): number =>
  results.reduce<number>((sum, result) => sum + getSize(result), rowOverheadBytes);

/**
 * Runs in place of each command of a batch that may have crashed two leaders. See `BatchClaims`.
 */
export const refuseCommand: RunCommand = (_tx, name) => {
  throw createUnavailableError(
    `Command ${name} changed nothing, and is not run again: two leaders stopped before they committed it. It, or a command sent with it, may end or block the process. Check their logs.`,
    { details: { reason: "interrupted" } },
  );
};
