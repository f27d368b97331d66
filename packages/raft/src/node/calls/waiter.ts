import { addAbortListener, removeAbortListener } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import type { Term } from "../../types.js";
import { misuseOf } from "../refusals.js";

/** Deadline and cancellation of one call. */
export interface WaitOptions {
  /** Ends the wait; the call rejects with the signal's reason. What was proposed may be committed all the same. */
  readonly signal?: AbortSignal;
  /** How long to wait, looked at once per tick. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number;
}

/** How a read may be confirmed. */
export interface ReadOptions extends WaitOptions {
  /** A leader's lease will do, where leases are in use. Default false: a quorum confirms. */
  readonly lease?: boolean;
}

/** How a change of the membership is judged. */
export interface ChangeOptions extends WaitOptions {
  /** Propose it although the voters that remain have not been heard of lately, or store nothing; it ends when it is in effect here. Default false. */
  readonly force?: boolean;
  /** Refuse it if one whom it names is no member by the time that it has its turn: another's removal stands then. Default false. */
  readonly membersOnly?: boolean;
}

/** How a learner is added. */
export interface LearnerOptions extends ChangeOptions {
  /** The application's, such as its address. */
  readonly context?: Uint8Array;
  /** Leave it its vote if it has one by the time that the change has its turn; the context is taken all the same. Default false. */
  readonly keepVote?: boolean;
}

/** One caller's promise, settled once, by whichever comes first. */
export class Waiter<Value> {
  readonly deadline: number;
  readonly #resolve: (value: Value) => void;
  readonly #reject: (error: unknown) => void;
  readonly #signal: AbortSignal | undefined;
  settled = false;
  /** The term of the entry that it waits for, once there is one. */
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
    this.reject(reason);
  }

  /** Rejects it if its time is up. @returns whether it is settled. */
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

/** For calls of several steps: all of them together end by the caller's deadline. Without one, each has its own. */
export function timeLeft<Options extends WaitOptions>(
  options: Options,
  clock: Clock,
): () => Options {
  const misuse = misuseOf(options);
  if (misuse !== null) throw misuse;
  const { timeoutMs } = options;
  if (timeoutMs === undefined) return () => options;
  const deadline = clock.now() + timeoutMs;
  return () => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
}
