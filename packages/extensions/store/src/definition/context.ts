import type { TableDefinition } from "./define-table.ts";
import type { StoreRejection } from "./errors.ts";
import type { EnqueueOptions, JobTable, ReadonlyJobTable } from "./jobs.ts";
import type { ReadonlyTable, Table } from "./table.ts";
import type { TimerOptions } from "./timers.ts";

/** Table definitions by name. */
export type Tables = Readonly<Record<string, TableDefinition>>;

/** The tables of a command. */
export type Database<T> = {
  readonly [Name in keyof T]: T[Name] extends TableDefinition<infer V, infer K, infer Indexes>
    ? Table<V, K, Indexes>
    : never;
};

/** The tables of a query. */
export type ReadonlyDatabase<T> = {
  readonly [Name in keyof T]: T[Name] extends TableDefinition<infer V, infer K, infer Indexes>
    ? ReadonlyTable<V, K, Indexes>
    : never;
};

/** The first argument of a query handler. It is valid only until the handler returns. */
export interface QueryContext<T = Tables> {
  readonly db: ReadonlyDatabase<T>;
  /**
   * The current store time, in milliseconds since the epoch. It follows the clocks of a majority of
   * the voters. It is never before the time of an earlier write, unless an operator has reset it.
   */
  readonly now: number;
  /** In a query, the revision of the last write. In a command, its own revision if it writes. */
  readonly revision: number;
  /**
   * Returns the revision to which the last restore or forced recovery skipped, or 0 without one. A
   * counter that continues from there does not repeat the numbers that the lost writes had used.
   */
  readonly getRecoveryRevision: () => number;
  /**
   * Returns each member's value of one of the definition's `settings`, which is undefined for a
   * member that lacks it. The values differ during a deploy. A member that is down still counts,
   * and so does a newer server from which an older one has taken over.
   */
  readonly getSettings: (name: string) => unknown[];
  /** The jobs, including the dead letters of jobs and timers. */
  readonly jobs: ReadonlyJobTable;
  /**
   * Rolls back and fails the call, even if the handler continues. Return the rejection, because
   * TypeScript infers the code and data for the caller only from those that a handler returns.
   */
  readonly reject: <Code extends string, Data = undefined>(
    code: Code,
    data?: Data,
  ) => StoreRejection<Code, Data>;
}

/** For each command or job, its input parameter as a tuple. */
type Inputs = Readonly<Record<string, [input?: unknown]>>;

/** A name followed by its input. */
type NameAndInput<I> = { [Name in keyof I]: [name: Name, ...Extract<I[Name], unknown[]>] }[keyof I];

/** A job's name followed by its input and its options. */
type NameAndJob<I> = {
  [Name in keyof I]: [
    name: Name,
    ...Extract<I[Name], unknown[]>,
    options?: EnqueueOptions | undefined,
  ];
}[keyof I];

/**
 * The first argument of a command handler. It is valid only until the handler returns.
 *
 * - A handler fails if it creates a promise, so log with `console`, or with a pino or winston
 *   destination that creates none. Nothing waits for a promise that already existed. Bun detects
 *   only a promise that the handler returns.
 * - An input may be an instance of a class without methods, which loses its `#private` fields. Its
 *   schema must be synchronous, which Yup's never is.
 * - The store undoes prototype pollution only if the name appears literally in the input, and not
 *   in jobs.
 * - Nodes differ in `now` by about the delay of a message, so a row that has just expired on one
 *   can still appear on the next.
 */
export interface CommandContext<T = Tables, Commands = Inputs, Jobs = Inputs>
  extends QueryContext<T> {
  readonly db: Database<T>;
  /** Returns a number in [0, 1) from the node's random source, which a simulation seeds. */
  readonly random: () => number;
  /**
   * Stores a timer that runs a command once, and replaces that command's timer with the same key.
   * @throws {StoreError} `UNKNOWN_NAME`, `INVALID_INPUT`, `TOO_LARGE`, or `INVALID_VALUE`, also if
   *   a timer of another command has the key.
   */
  schedule(timer: TimerOptions, ...command: NameAndInput<Commands>): void;
  /** Deletes a timer, and returns whether it existed. */
  readonly cancel: (key: string) => boolean;
  /**
   * Stores a job, which runs at least once after this command commits. Returns its id.
   * @throws {StoreError} `UNKNOWN_NAME`, `INVALID_INPUT`, `INVALID_VALUE` or `TOO_LARGE`.
   */
  enqueue(...job: NameAndJob<Jobs>): string;
  readonly jobs: JobTable;
}
