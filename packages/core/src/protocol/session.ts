import type { Clock } from "@octopii/interfaces";
import type { CallOptions, QueryOptions } from "../types/call-options.js";
import { CoreError, isCoreError } from "../types/errors.js";
import type { Replicated } from "../types/replicated.js";
import { isRejection } from "../types/state-machine.js";
import { encodeClose, encodeOpen, encodeSessionCommand } from "./envelope.js";
import { PendingCommands } from "./pending-commands.js";
import { RetryContext } from "./retry.js";
import type { RetryTimers } from "./retry-timers.js";

/** How long the first sending of a command may take, while there is time for another; each later one may take twice as long. */
const firstAttemptMs = 1_000;
/** So much longer for all that the session has on its way: sent again too soon, large commands hold each other up. The pace of a slow disk. */
const bytesPerMs = 1_000;
const passing = [
  "OCTOPII_CORE_UNAVAILABLE",
  "OCTOPII_CORE_TIMEOUT",
  "OCTOPII_CORE_BUSY",
  "OCTOPII_CORE_SESSION_LIMIT_EXCEEDED",
] as const;
/** After these the cluster says nothing else of a command, however often it is asked. */
const final = [
  "OCTOPII_CORE_RESPONSE_TOO_LARGE",
  "OCTOPII_CORE_SESSION_EXPIRED",
  "OCTOPII_CORE_RESULT_EVICTED",
] as const;

/** Options of a command in a session. */
export interface SessionCallOptions extends CallOptions {
  /**
   * The error with which an earlier call with the same command ended. Where its `outcome` is `unknown`, the command is sent again as the same one:
   * it is applied if it was not before, and the answer is that of the one time. Where it is `failed`, or `again` is undefined, it is a new one. A
   * `Rejection` was the answer, and is thrown again.
   */
  readonly again?: unknown;
}

/**
 * Commands that are applied once. What is sent in a session is sent again after every doubt, to whichever member answers, until its deadline;
 * the cluster keeps the result of each until the session has it, and gives a repetition that result. It holds across leader changes, snapshots
 * and restarts. Source: Raft thesis section 6.3.
 *
 * The cluster knows 4,096 sessions, and 16 MiB of their results in all; beyond either, the one is forgotten first that was used least recently, in
 * the order of the log. So a session is for as long as somebody works with it, and is closed then.
 */
export interface Session extends Replicated<SessionCallOptions> {
  /** The index of the entry that opened it: unique in the cluster until that is recovered from the loss of most of its disks (`recoverCluster`). */
  readonly id: number;
  /**
   * As a node's `propose`, but once for certain: an `outcome` of `unknown` means that time ran out, and that it was applied once or not at all.
   * To find out, call again with the same command and the error: `propose(command, { again: error })`. Without `again` it is another command, and
   * applied as well. The session keeps a command in doubt until 128 others have ended since, or sooner where the cluster has no more room for their
   * results. One whose signal is aborted is given up at once.
   *
   * Several may be on their way; they are applied in any order.
   * @throws {CoreError} also `SESSION_EXPIRED`, `SESSION_LIMIT_EXCEEDED` and, for what `again` names, `RESULT_EVICTED`.
   */
  propose(command: Uint8Array, options?: SessionCallOptions): Promise<Uint8Array>;
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /** Has the cluster forget the session; what is on its way is not waited for. Harmless if it has already. */
  close(options?: CallOptions): Promise<void>;
}

/** How a session reaches the cluster. */
export interface SessionHost {
  readonly clock: Clock;
  readonly pauses: RetryTimers;
  readonly requestTimeoutMs: number;
  /** What may not be sent; null if nothing is wrong with it. */
  validateCommand(command: Uint8Array): Error | null;
  /** Proposes an entry's bytes as they are. */
  send(bytes: Uint8Array, options: CallOptions): Promise<Uint8Array>;
  query(request: Uint8Array, options: QueryOptions): Promise<Uint8Array>;
}

/** A sending that is lost leaves an empty session behind, which goes as others come; so it is sent again freely. */
export async function openSession(host: SessionHost, options: CallOptions): Promise<Session> {
  const id = await sendUntilDone(host, (limits) => host.send(encodeOpen(), limits), options);
  return new OpenSession(Number(new TextDecoder().decode(id)), host);
}

class OpenSession implements Session {
  readonly id: number;
  readonly #host: SessionHost;
  readonly #commands: PendingCommands;
  #bytesUnderWay = 0;

  constructor(id: number, host: SessionHost) {
    this.id = id;
    this.#host = host;
    this.#commands = new PendingCommands(id);
  }

  async propose(
    command: Uint8Array,
    { again, ...options }: SessionCallOptions = {},
  ): Promise<Uint8Array> {
    const refusal = this.#host.validateCommand(command);
    if (refusal !== null) throw refusal;
    // That was the answer.
    if (isRejection(again)) throw again;
    const isNew = again === undefined || (isCoreError(again) && again.outcome === "failed");
    const sequence = isNew ? this.#commands.begin() : this.#commands.repeat(command, again);
    this.#bytesUnderWay += command.length;
    try {
      const send = (limits: CallOptions): Promise<Uint8Array> =>
        this.#send(sequence, command, limits);
      const result = await sendUntilDone(this.#host, send, options, {
        wasInDoubt: !isNew,
        bytes: () => this.#bytesUnderWay,
      });
      this.#commands.end(sequence);
      return result;
    } catch (error) {
      const isDoubt =
        isCoreError(error) &&
        error.outcome === "unknown" &&
        !final.some((code) => error.code === code);
      // A repetition that was aborted says nothing new: the error before it still names the command.
      const isAsBefore = !isNew && !isCoreError(error) && !isRejection(error);
      if (isDoubt || isAsBefore) this.#commands.doubt(sequence, command);
      else this.#commands.end(sequence);
      throw isDoubt ? naming(error, this.id, sequence) : error;
    } finally {
      this.#bytesUnderWay -= command.length;
    }
  }

  query(request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    return this.#host.query(request, options);
  }

  async close(options: CallOptions = {}): Promise<void> {
    await sendUntilDone(
      this.#host,
      (limits) => this.#host.send(encodeClose(this.id), limits),
      options,
    );
  }

  async #send(sequence: number, command: Uint8Array, limits: CallOptions): Promise<Uint8Array> {
    // Anew for each sending: what was lowestPendingSequence meanwhile makes room for this one.
    const lowestPendingSequence = this.#commands.oldest;
    try {
      return await this.#host.send(
        encodeSessionCommand({ session: this.id, sequence, lowestPendingSequence, command }),
        limits,
      );
    } catch (error) {
      if (isCoreError(error, "OCTOPII_CORE_SESSION_LIMIT_EXCEEDED"))
        this.#commands.giveUp(lowestPendingSequence);
      throw error;
    }
  }
}

/**
 * Sends until there is an answer: nothing in a session can happen twice.
 * @param about - `wasInDoubt`: an earlier call may have done it. `bytes`: what is on its way.
 */
async function sendUntilDone(
  host: SessionHost,
  send: (limits: CallOptions) => Promise<Uint8Array>,
  options: CallOptions,
  { wasInDoubt, bytes } = { wasInDoubt: false, bytes: () => 0 },
): Promise<Uint8Array> {
  const { clock, pauses, requestTimeoutMs } = host;
  const attempts = new RetryContext(clock, pauses, options, requestTimeoutMs);
  let attemptMs = firstAttemptMs;
  let isInDoubt = wasInDoubt;
  for (;;) {
    const { timeoutMs, ...rest } = attempts.checked();
    try {
      return await send({
        ...rest,
        timeoutMs: Math.min(timeoutMs, attemptMs + bytes() / bytesPerMs),
      });
    } catch (error) {
      isInDoubt ||= isCoreError(error) && error.outcome === "unknown";
      const mayPass = passing.some((code) => isCoreError(error, code));
      const last = mayPass
        ? await attempts.pauseIfTimeIsLeft().then((hasTime) => (hasTime ? null : error), ended)
        : error;
      if (last !== null) throw isInDoubt ? withDoubt(last) : last;
      attemptMs *= 2;
    }
  }
}

/** A pause that was cut short, by the caller or by a close, is the end of the call. */
const ended = (reason: unknown): unknown => reason;

/** What the last sending certainly did not do, an earlier one may have done; but a refusal by the cluster itself is its last word. */
function withDoubt(last: unknown): unknown {
  if (!isCoreError(last) || last.outcome === "unknown") return last;
  return new CoreError(last.code, last.message, {
    outcome: "unknown",
    cause: last,
    details: last.details,
  });
}

/** The error says which command it is about, so that this can be sent again. */
function naming(error: CoreError, session: number, sequence: number): CoreError {
  const { code, message, outcome, details } = error;
  return new CoreError(code, message, {
    outcome,
    cause: error.cause ?? error,
    details: { ...details, session, sequence },
  });
}
