import {
  addAbortListener,
  aFunction,
  anything,
  aSignal,
  boolean,
  findOptionsError,
  oneOf,
  type Rules,
  removeAbortListener,
  toAbortError,
} from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import type { Index, Term } from "../../types.ts";
import { findTimeoutError } from "../call-errors.ts";

const callRules: Rules<
  ProposeOptions & ReadOptions & LearnerOptions & VoterOptions & SnapshotOptions
> = {
  signal: aSignal,
  timeoutMs: anything,
  copy: boolean,
  lease: boolean,
  force: boolean,
  membersOnly: boolean,
  context: anything,
  keepVote: boolean,
  onCaughtUp: aFunction,
  compact: oneOf("unretained", "previous", "all"),
};

/** Returns the error for invalid options of a call to a node, or null. */
export function findCallOptionsError(options: WaitOptions): Error | null {
  return findOptionsError("RaftNode", options, callRules) ?? findTimeoutError(options);
}

/** Deadline and cancellation of one call. */
export interface WaitOptions {
  /**
   * Stops waiting and rejects with the signal's reason. A proposal may still be committed. A reason
   * that has an `outcome` is wrapped in an `AbortError`, as its `cause`.
   */
  readonly signal?: AbortSignal;
  /** The timeout in milliseconds, checked once per tick. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number;
}

/** Options of `propose`. */
export interface ProposeOptions extends WaitOptions {
  /**
   * With false, the log takes ownership of the command instead of copying it. Modifying it at any
   * later time then makes the replicas diverge. Default true.
   */
  readonly copy?: boolean;
}

/** Options of `snapshot`. */
export interface SnapshotOptions extends WaitOptions {
  /**
   * Which entries before the snapshot to remove. By default, `trailingEntries` of them remain, and
   * those that `retainLog` holds. Entries that are held for a follower always remain.
   *
   * - `"unretained"`: all that `retainLog` does not hold.
   * - `"previous"`: the same, but only up to the previous snapshot. That snapshot remains until the
   *   next one begins, so that the states in between can still be replayed.
   * - `"all"`: also those that `retainLog` holds, to free disk space.
   */
  readonly compact?: "unretained" | "previous" | "all";
}

/** Options of a linearizable read. */
export interface ReadOptions extends WaitOptions {
  /** Accept the leader's lease if `leaseReads` is on. Default false: a quorum confirms the read. */
  readonly lease?: boolean;
}

/** Options of a membership change. */
export interface ChangeOptions extends WaitOptions {
  /**
   * Propose the change even if no quorum of the resulting voters is active and storing entries. A
   * call normally waits until such a quorum has persisted the commit of the change. That may now
   * never happen, so it resolves once the change is in effect on this node. Default false.
   */
  readonly force?: boolean;
  /**
   * Reject the change if it names a node that is not a member when it is proposed, so that it
   * cannot undo a concurrent removal. Default false.
   */
  readonly membersOnly?: boolean;
}

/** Options of `addLearner`. */
export interface LearnerOptions extends ChangeOptions {
  /** Application data, such as the learner's address. */
  readonly context?: Uint8Array;
  /**
   * Do not demote the node if it is a voter when the change is proposed. The context is still
   * delivered. Default false.
   */
  readonly keepVote?: boolean;
}

/** Options of `addVoter` and `replaceMember`. */
export interface VoterOptions extends ChangeOptions {
  /** Application data, such as the new voter's address. */
  readonly context?: Uint8Array;
  /**
   * Called once the node has caught up as a learner, for example to copy data that is not in the
   * log. The promotion waits for it. If it rejects, so does the call, and the node stays a learner.
   */
  readonly onCaughtUp?: () => Promise<unknown>;
}

/** One caller's promise. Only the first resolve or reject takes effect. */
export class Waiter<Value> {
  readonly deadline: number;
  readonly #resolve: (value: Value) => void;
  readonly #reject: (error: unknown) => void;
  readonly #signal: AbortSignal | undefined;
  settled = false;
  /** The position of the proposal's entry, once it is appended. */
  index: Index = 0;
  term: Term = 0;

  constructor(
    deadline: number,
    signal: AbortSignal | undefined,
    resolve: (value: Value) => void,
    reject: (error: unknown) => void,
  ) {
    this.deadline = deadline;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#signal = signal;
    if (signal !== undefined) addAbortListener(signal, this);
  }

  resolve(value: Value): void {
    if (this.#settle()) this.#resolve(value);
  }

  reject(error: unknown): void {
    if (this.#settle()) this.#reject(error);
  }

  onAbort(reason: unknown): void {
    this.reject(toAbortError(reason));
  }

  /**
   * Rejects the call if its deadline has passed.
   * @returns whether it is settled.
   */
  expire(now: number, error: () => unknown): boolean {
    if (this.deadline <= now) this.reject(error());
    return this.settled;
  }

  #settle(): boolean {
    if (this.settled) return false;
    this.settled = true;
    if (this.#signal !== undefined) removeAbortListener(this.#signal, this);
    return true;
  }
}

/**
 * Returns a function that gives the options for each step of a multi-step call, with the remaining
 * time. Without `timeoutMs`, each step gets the default timeout.
 */
export function timeLeft<Options extends WaitOptions>(
  options: Options,
  clock: Clock,
): () => Options {
  const problem = findCallOptionsError(options);
  if (problem !== null) throw problem;
  const { timeoutMs } = options;
  if (timeoutMs === undefined) return () => options;
  const deadline = clock.now() + timeoutMs;
  return () => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
}
