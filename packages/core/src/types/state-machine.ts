import { anything, aString, checkOptions } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { CoreError } from "./errors.ts";

/** The log position of the command being applied. It is the same on every replica. */
export interface ApplyContext {
  readonly index: number;
  readonly term: number;
}

/**
 * The application state that the cluster replicates. Every replica applies the same commands in the
 * same order and must reach the same state, so `apply` must be deterministic: no clocks, no
 * randomness, and no I/O except to its own storage.
 *
 * `apply` and `query` may return promises. Commands still run one at a time, and no other method
 * runs during a command, except `getDataBytes` and `mayGrow`. A promise that never settles
 * blocks later commands and `close()`; the node then emits `stalled` and steps down.
 */
export interface StateMachine {
  /**
   * Identifies the command format, in 1 to 64 letters, digits and `._-/@:`. Callers pass it as the
   * `stateMachine` option. It must be the same on every member, and cannot be changed or removed
   * later, so leave the version out. Names that start with `octopii.` are reserved.
   *
   * Members with different names refuse to connect, so only the majority serves during a rollout
   * that adds one.
   */
  readonly name?: string;
  /**
   * Applies a command to the state and returns the result for the caller of `propose`.
   *
   * Throwing anything but a {@link Rejection} is treated as a bug. The replica halts at the command
   * and applies nothing more until the cluster skips it, or the node restarts with a state machine
   * that can apply it.
   * @param command - The proposed bytes, never a Buffer: decode text with `TextDecoder`, not
   *   `toString`. They are a copy, which `apply` may keep and modify. Small commands share a
   *   buffer of up to 16 KiB, so do not transfer `command.buffer`.
   * @returns The result. It is copied, as is that of `query`, so the state may keep or reuse it.
   * @throws {Rejection} to reject the command. The state must be unchanged, unless `batch` undoes
   *   the writes. The caller receives the rejection, and later commands are applied as usual.
   */
  apply(command: Uint8Array, context: ApplyContext): Uint8Array | Promise<Uint8Array>;
  /** Lets consecutive commands share one transaction. Cannot be combined with `persistence`. */
  readonly batch?: StateBatch;
  /**
   * Returns the size of the data in bytes, which `maxDataBytes` limits. With that option it is
   * called for every proposal, so maintain it incrementally. An estimate is enough.
   */
  getDataBytes?(): number;
  /**
   * Whether a command may grow the data. While the quota is reached or a disk is low, the node that
   * receives a proposal calls it, and rejects the command with `NO_SPACE` unless it returns false.
   * It must not modify the state, and the command may be malformed. Default: every command may.
   */
  mayGrow?(command: Uint8Array): boolean;
  /**
   * Runs a read-only query. The request is never a Buffer. Up to 64 asynchronous queries run at
   * once, also during `snapshot` and `persist`. Commands wait for them. The caller gets a thrown
   * `Rejection` or `CoreError`, and `HANDLER_FAILED` for any other error.
   * @param context - Its `signal` aborts when the caller times out or cancels. Commands then no
   *   longer wait, and the result is discarded. `restore`, `reset` and closing still wait.
   */
  query(
    request: Uint8Array,
    context?: { readonly signal: AbortSignal },
  ): Uint8Array | Promise<Uint8Array>;
  /**
   * Returns a short summary of the state, such as a checksum. Replicas compare it after the same
   * commands, which detects a divergence that the results of `apply` do not show.
   *
   * Equal states must have equal digests, also after `restore`. It is called a few times per
   * second and blocks the node, so maintain it incrementally if the state is large. A throw raises
   * the `digestFailed` alarm.
   */
  digest?(): Uint8Array | string;
  /**
   * Captures the state, in chunks of any size. Nothing is applied from this call until the capture
   * ends, so the snapshot is exactly the state at its index. The capture ends:
   * - for an array or a {@link SnapshotView}, when it is returned or its promise resolves;
   * - for a generator or a stream, when its last chunk has been read. It may read the live state.
   *
   * A capture that lasts a second raises the `snapshotSlow` alarm. The snapshot fails if the
   * promise takes longer than `tuning.snapshotSyncMs`, or a chunk than `tuning.snapshotStallMs`.
   *
   * Return `[bytes]` for a single chunk. A value or a chunk of another type is a `TypeError`:
   * it fails `start()` for the initial state, and otherwise fails the snapshot and keeps the log.
   *
   * `snapshot` and `restore` enable log compaction and let a lagging member catch up. Without them
   * the log grows without limit, and every start replays all of it. With them, and without
   * `persistence`, a snapshot precedes the first command, so a restart begins with `restore`. So
   * does a member that joins or has lost its data. Commands wait until that snapshot succeeds.
   */
  snapshot?(): SnapshotSource | Promise<SnapshotSource>;
  /**
   * Replaces the state with the output of {@link StateMachine.snapshot}. Chunk boundaries are not
   * preserved. The promise must resolve only after the state is complete. If it rejects, resolves
   * with bytes unread, or a chunk cannot be read, the node stops or fails to start.
   *
   * The chunks are plain `Uint8Array`s, on which node-tar hangs. Pipe it from
   * `Readable.from(chunks, { objectMode: false })`.
   */
  restore?(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Resets to the initial state. Called when the node starts, and when the state is rebuilt without
   * a snapshot. A state in files needs it if it has no `snapshot` and `restore`, or if a new
   * cluster must not start from what the files hold.
   */
  reset?(): void | Promise<void>;
  /**
   * Keeps the state on disk, so that a restart continues from it instead of restoring a snapshot
   * and replaying the log. Requires `reset`, which is then not called at a start that resumes.
   */
  readonly persistence?: StatePersistence;
}

/** The chunks of the live state, or a view of a captured one. */
export type SnapshotSource = Iterable<Uint8Array> | AsyncIterable<Uint8Array> | SnapshotView;

/**
 * A captured state that later calls of `apply`, `restore` and `reset` do not change, such as a
 * copy, an immutable tree or a read transaction.
 */
export interface SnapshotView {
  /** Read in the background, while commands are applied. */
  readonly chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /** Called once, after success or failure. After a failure, a read may still be pending. */
  release?(): void | Promise<void>;
}

/**
 * The transaction around a batch of commands. No query, digest or snapshot starts while it is open.
 * Replicas form different batches, so a command must see the writes of the earlier ones, and no
 * result may depend on the boundaries. Each method may return a promise. An error stops the node.
 */
export interface StateBatch {
  begin(): unknown;
  /** Callers receive their results after it. It needs no fsync, because the log is durable. */
  commit(): unknown;
  /**
   * Replaces `commit` if a command halts the replica. All callers in the batch then get `HALTED`,
   * with an unknown outcome.
   */
  rollback(): unknown;
  /** Marks the state before a command, like SQL's `SAVEPOINT`. Savepoints are never nested. */
  savepoint(): unknown;
  /** Undoes the writes of a command that threw a `Rejection`, like SQL's `ROLLBACK TO`. */
  rollbackToSavepoint(): unknown;
  /** Discards the mark after each command, also a rejected one, like SQL's `RELEASE`. */
  releaseSavepoint(): unknown;
}

/** Lists what a state machine's `batch` lacks. Empty if it is complete or absent. */
export function listBatchProblems(batch: Partial<StateBatch> | undefined): string[] {
  const lacks = (...names: (keyof StateBatch)[]): boolean =>
    batch !== undefined && names.some((name) => typeof batch?.[name] !== "function");
  if (lacks("begin", "commit", "rollback"))
    return ["stateMachine.batch needs begin(), commit() and rollback()"];
  if (!lacks("savepoint", "rollbackToSavepoint", "releaseSavepoint")) return [];
  return [
    "stateMachine.batch needs savepoint(), rollbackToSavepoint() and releaseSavepoint(), or a rejected command would keep its writes (add them with SQL's SAVEPOINT, ROLLBACK TO and RELEASE, and leave apply() as it is; if the database has no savepoints, remove batch, and use one transaction in each apply())",
  ];
}

/** The state machine of `createEmbeddedNode`. */
export interface EmbeddedStateMachine extends StateMachine {
  /** False if `apply` never modifies a command, which then need not be copied. */
  readonly copyCommands?: boolean;
  /** Lets the node repair a damaged or diverged state. Requires `snapshot` and `restore`. */
  readonly integrity?: StateIntegrity;
  /** If a command of format 1 is too old to be applied, returns the last commit that reads it. */
  findOldFormat?(command: Uint8Array): string | undefined;
  /** Lets a continuous backup be restored to the state machine's own revisions, not log indexes. */
  readonly revisions?: {
    getCurrent(): number;
    /** Returns the time of the last write, or of the next command, in milliseconds since 1970. */
    getTime(command?: Uint8Array): number;
    /** Returns the part of a command up to `revision`: the same array, a shorter one, or null. */
    truncate(command: Uint8Array, revision: number): Uint8Array | null;
  };
}

/**
 * The self-checks of a state machine. After a report of damage, the node raises `stateDamaged`,
 * stops serving and rebuilds the state from its snapshot and log. If a majority of the voters has
 * another state, the node replaces its own with theirs, so `apply` must give the same state in
 * every release.
 */
export interface StateIntegrity {
  /**
   * Called once, before any other method of the state machine.
   * @param report - Call it as soon as stored data proves to be damaged, with a description that
   *   quotes no data. If that happens in `apply`, throw afterwards: the replica does not halt.
   */
  onDamage(report: (description: string) => void): void;
  /** Checks a small part of the state. Called once a second. It must not throw. */
  scrub(): void;
}

/**
 * The storage of a state machine that keeps its state on disk. `apply` writes to a buffer, such as
 * an open transaction, that `apply` and `query` can read. Only `persist` commits that buffer.
 *
 * A restart from a checkpoint reads neither the snapshot nor older log segments, so it does not
 * find damage in them. `octopii wal verify` checks the segments.
 */
export interface StatePersistence {
  /**
   * By default, commands wait for `persist`, and the node persists before it calls `snapshot`. Set
   * this to true to avoid both waits. `snapshot` must then include the buffer, and `persist` must
   * take the buffer before its first `await`, because later commands belong to the next call.
   */
  readonly concurrent?: boolean;
  /**
   * Opens the storage. Called at startup before any other method, and again after `close` if the
   * node quarantines its log and the files in `directory`. A rejection fails `start()`.
   * @param directory - A path in the node's data directory for this state. It may not exist yet.
   * @param logger - The node's logger, to report damaged files that were discarded.
   * @returns The checkpoint of the last `persist` that was committed; null if there is none.
   */
  open(directory: string, logger?: Logger): Promise<Uint8Array | null>;
  /**
   * Commits the writes buffered before this call together with `checkpoint`, atomically and
   * durably. Calls never overlap. A rejection stops the node.
   *
   * The node persists an empty checkpoint before it calls `restore` or `reset` on a checkpointed
   * state. Those may therefore write to disk directly, in several steps.
   * @param checkpoint - Opaque bytes: the applied index and the node's own replicated state.
   */
  persist(checkpoint: Uint8Array): Promise<void>;
  /** Closes the storage and drops the buffer. Called after the last `persist` has settled. */
  close(): Promise<void>;
}

/** A state machine that supports snapshots. */
export type Restorable = StateMachine & {
  readonly snapshot: NonNullable<StateMachine["snapshot"]>;
  readonly restore: NonNullable<StateMachine["restore"]>;
};

export const defaultRejectionCode = "OCTOPII_CORE_REJECTED";

/** Marks rejections, since the application chooses their code, and a subclass its name. */
const rejectionKey = Symbol.for("octopii.rejection");

/**
 * Thrown by `apply` or `query` to reject a request. It is never retried, whatever its code. Its
 * message, code and data must be the same on every replica.
 *
 * Every caller receives a plain `Rejection` with a copy of those three, on a node, a client or
 * `testClient()`. A subclass and its other fields are lost, so use `code` and `data` instead.
 * - `OCTOPII_CORE_REJECTED`: The state machine refused the command, and gave no code of its own.
 *   Remedy: Handle it as a result, with `isRejection`.
 */
export class Rejection extends Error {
  /** Identifies the reason, such as `SOLD_OUT`. Default: `OCTOPII_CORE_REJECTED`. */
  readonly code: string;
  /**
   * Plain data for the caller, of at most 15 KiB as CBOR, including the code. Other data is omitted
   * from the caller's copy, and the message then says so.
   */
  readonly data: unknown;
  readonly outcome = "failed" as const;

  /** @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` for an unknown option or a non-string code. */
  constructor(
    message: string,
    options: { readonly code?: string | undefined; readonly data?: unknown } = {},
  ) {
    super(message);
    checkOptions("new Rejection()", options, { code: aString, data: anything });
    this.name = "Rejection";
    this.code = options.code ?? defaultRejectionCode;
    this.data = options.data;
    Object.defineProperty(this, rejectionKey, { value: true });
  }
}

/** Whether `error` is a {@link Rejection}. Works across multiple copies of this package. */
export function isRejection(error: unknown): error is Rejection;
/** Whether `error` is a {@link Rejection} with this code. */
export function isRejection<Code extends string>(
  error: unknown,
  code: Code,
): error is Rejection & { readonly code: Code };
export function isRejection(error: unknown, code?: string): boolean {
  if (!(error instanceof Error) || !Object.hasOwn(error, rejectionKey)) return false;
  // As a callback of `filter()`, this function receives an index in place of the code.
  return typeof code !== "string" || (error as Rejection).code === code;
}

/** Whether `value` is valid as `StateMachine.name`. */
export const isStateMachineName = (value: unknown): value is string =>
  typeof value === "string" && /^[\w./@:-]{1,64}$/.test(value);

const describeStateMachine = (name: string | undefined): string =>
  name === undefined ? "a state machine without a name" : `the state machine "${name}"`;

/**
 * Builds the error for something that is meant for another state machine than this node's.
 * @param subject - Starts the message, as in "The call is meant for".
 */
export function stateMachineMismatchError(
  subject: string,
  expected: string | undefined,
  actual: string | undefined,
  remedy: string,
): CoreError {
  const message = `${subject} ${describeStateMachine(expected)}, but this node runs ${describeStateMachine(actual)}. ${remedy}.`;
  return new CoreError("OCTOPII_STATE_MACHINE_MISMATCH", message);
}

/** Returns an error if a call names another state machine than `actual`, otherwise null. */
export function findAddresseeError(
  expected: string | undefined,
  actual: string | undefined,
): CoreError | null {
  if (expected === undefined || expected === actual) return null;
  const remedy = "Use the client of that state machine, or connect to another cluster";
  return stateMachineMismatchError("The call is meant for", expected, actual, remedy);
}

/**
 * The entry at which a state machine threw an error other than a rejection. That entry and later
 * ones are stored but not applied. The node still votes, replicates and commits.
 */
export interface Halt {
  readonly index: Index;
  readonly term: number;
  /** The error message and what the operator should do. */
  readonly reason: string;
  /**
   * The cluster has skipped the entry, but the state machine cannot roll back. Restart the node.
   */
  readonly needsRestart: boolean;
}

/**
 * Builds the error for callers of a halted replica.
 * @param outcome - `unknown` if the command is already in the log and may be applied later.
 */
export function haltedError(
  { index, term, reason }: Halt,
  outcome: "failed" | "unknown",
): CoreError {
  const message = `This node's state machine halted at entry ${index} of term ${term}: ${reason}`;
  return new CoreError("OCTOPII_HALTED", message, { outcome, details: { index, term } });
}
