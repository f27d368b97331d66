import { anObject, checkArgument, copyBytes } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import type { CallOptions, QueryOptions, Replicated } from "../types/call-options.js";
import { CoreError, isCoreError } from "../types/errors.js";
import { isRejection } from "../types/state-machine.js";
import { encodeClose, encodeOpen, encodeSessionCommand } from "./envelope.js";
import { PendingCommands } from "./pending-commands.js";
import { findCallOptionsError, RetryContext, RetryState } from "./retry.js";
import type { RetryTimers } from "./retry-timers.js";
import { SessionQueue } from "./session-queue.js";

/** The timeout of the first attempt. It doubles each time it expires, up to the call's deadline. */
const firstAttemptMs = 1_000;
/**
 * Extends the timeout by the session's bytes in flight, at the speed of a slow disk. Large commands
 * that are retried too early delay each other.
 */
const bytesPerMs = 1_000;
/** Extends the timeout for each other command in flight, which the leader may run first. */
const perCommandMs = 10;

/**
 * Whether a retry cannot produce another result, although the outcome is unknown: the session or
 * the result has been evicted, or the result is too large to send.
 */
const isFinal = ({ code, details }: CoreError): boolean =>
  code === "OCTOPII_CORE_SESSION_EXPIRED" || details.limit === "response";

/** Options of a command in a session. */
export interface SessionCallOptions extends CallOptions {
  /**
   * The error of an earlier call with the same command.
   * - If its `outcome` is `unknown`, this call is a retry: the command is applied only if it was
   *   not before, and the original result is returned.
   * - If its `outcome` is `failed`, or `again` is undefined, this is a new command.
   * - A `Rejection` is the command's result and is thrown again.
   */
  readonly again?: unknown;
}

/**
 * Applies each command exactly once. The session retries a command on any member until its
 * deadline. The cluster keeps each result until the session has received it, and returns it to
 * retries, across leader changes, snapshots and restarts. Source: Raft thesis §6.3.
 *
 * The cluster keeps up to 4,096 sessions and 16 MiB of results in total, and evicts the least
 * recently used session beyond either limit. Close a session when you no longer need it.
 */
export interface Session extends Replicated<SessionCallOptions> {
  /**
   * Unique in the cluster. It depends on the cluster ID, so another cluster, such as a second
   * restore of the same backup, rejects the session with `SESSION_EXPIRED`.
   */
  readonly id: number;
  /**
   * Like `Node.propose`, but the command is applied at most once. Concurrent commands may be
   * applied in any order.
   *
   * A session has up to 256 commands or 16 MiB in flight. Up to 16,384 further commands or 256 MiB
   * wait in call order. Waiting counts toward `timeoutMs` and ends when the signal aborts. A
   * command that times out before it is sent has the outcome `failed`. A retry never waits.
   *
   * An `unknown` outcome means that the deadline passed. To resolve it, retry with the same command
   * and the error: `propose(command, { again: error })`. Without `again`, it is a new command and
   * may be applied in addition. A command can be retried until 128 new commands have returned a
   * result, or until the session runs out of space for results. Aborting the signal abandons it
   * immediately.
   * @throws {CoreError} also `SESSION_EXPIRED`, or `BUSY` if the session has too many waiting
   *   commands or unacknowledged results.
   */
  propose(command: Uint8Array, options?: SessionCallOptions): Promise<Uint8Array>;
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /**
   * Removes the session from the cluster, without waiting for commands in flight. Commands that
   * have not been sent fail with `SESSION_EXPIRED`. Idempotent.
   */
  close(options?: CallOptions): Promise<void>;
}

/** The node or client that a session sends its commands through. */
export interface SessionDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly retryTimers: RetryTimers;
  readonly requestTimeoutMs: number;
  /** Returns an error if the command must not be sent, otherwise null. */
  findCommandError(command: Uint8Array): Error | null;
  /** Proposes an encoded envelope. */
  send(bytes: Uint8Array, options: CallOptions): Promise<Uint8Array>;
  query(request: Uint8Array, options: QueryOptions): Promise<Uint8Array>;
}

/**
 * Opens a session. Retrying is safe: a lost response leaves only an empty session, which is evicted
 * eventually.
 */
export async function openSession(
  dependencies: SessionDependencies,
  options: CallOptions,
): Promise<Session> {
  const id = await sendUntilDone(
    dependencies,
    (limits) => dependencies.send(encodeOpen(), limits),
    options,
  );
  return new OpenSession(Number(new TextDecoder().decode(id)), dependencies);
}

class OpenSession implements Session {
  readonly id: number;
  readonly #dependencies: SessionDependencies;
  readonly #commands: PendingCommands;
  readonly #queue: SessionQueue;

  constructor(id: number, dependencies: SessionDependencies) {
    this.id = id;
    this.#dependencies = dependencies;
    this.#commands = new PendingCommands(id);
    this.#queue = new SessionQueue(this.#commands, dependencies.clock, dependencies.scheduler);
  }

  async propose(command: Uint8Array, options: SessionCallOptions = {}): Promise<Uint8Array> {
    checkArgument("propose()", "options", options, anObject);
    const { again, ...callOptions } = options;
    const rejection = this.#dependencies.findCommandError(command);
    if (rejection !== null) throw rejection;
    // A rejection is the command's final result.
    if (isRejection(again)) throw again;
    const isNew = again === undefined || (isCoreError(again) && again.outcome === "failed");
    // Every attempt must send the same bytes, even if the caller reuses its buffer.
    const copy = copyBytes(command);
    // A retry skips the queue, because the cluster cannot drop later results until it has finished.
    if (!isNew) return this.#run(this.#commands.retry(copy, again), copy, callOptions, false);
    if (!this.#commands.hasRoom) return this.#runQueued(copy, callOptions);
    return this.#run(this.#commands.begin(copy.length), copy, callOptions, true);
  }

  query(request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    return this.#dependencies.query(request, options);
  }

  async close(options: CallOptions = {}): Promise<void> {
    checkCall(options);
    const message =
      "The session was closed before this command was sent. Await commands before close().";
    this.#queue.rejectAll(new CoreError("OCTOPII_CORE_SESSION_EXPIRED", message));
    await sendUntilDone(
      this.#dependencies,
      (limits) => this.#dependencies.send(encodeClose(this.id), limits),
      options,
    );
  }

  async #runQueued(command: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    checkCall(options);
    const { clock, retryTimers, requestTimeoutMs } = this.#dependencies;
    if (!this.#queue.accepts(command.length)) {
      // If the application retried in the same turn, the queue would never drain.
      await retryTimers.sleep(0, undefined);
      const message = "Too many commands are waiting in this session. Send fewer commands at once.";
      throw new CoreError("OCTOPII_BUSY", message);
    }
    const context = new RetryContext(clock, retryTimers, options, requestTimeoutMs);
    const sequence = await this.#queue.wait(command.length, context.limits);
    return this.#run(sequence, command, { ...options, ...context.limits }, true);
  }

  /** Sends a command that has a place in the window, and then frees that place. */
  async #run(
    sequence: number,
    command: Uint8Array,
    options: CallOptions,
    isNew: boolean,
  ): Promise<Uint8Array> {
    const commands = this.#commands;
    try {
      const state = new RetryState(true);
      state.mayHaveRun = !isNew;
      const send = (limits: CallOptions) => this.#send(sequence, command, state.mayHaveRun, limits);
      const getBacklogMs = (): number =>
        commands.bytesInFlight / bytesPerMs + (commands.inFlight - 1) * perCommandMs;
      const result = await sendUntilDone(this.#dependencies, send, options, state, getBacklogMs);
      commands.end(sequence, command);
      if (isNew) commands.countResult();
      return result;
    } catch (error) {
      const isUnknown = isCoreError(error) && error.outcome === "unknown" && !isFinal(error);
      // An aborted retry changes nothing: the earlier error can still be used to retry again.
      const isAbortedRetry = !isNew && !isCoreError(error) && !isRejection(error);
      if (isUnknown || isAbortedRetry) commands.markUnknown(sequence, command);
      else commands.end(sequence, command);
      if (isNew && isRejection(error)) commands.countResult();
      throw isUnknown ? withCommandId(error, this.id, sequence) : error;
    } finally {
      this.#queue.advance();
    }
  }

  async #send(
    sequence: number,
    command: Uint8Array,
    mayHaveRun: boolean,
    limits: CallOptions,
  ): Promise<Uint8Array> {
    // Read on every attempt, so that responses received since then free space for this command.
    const lowestPendingSequence = this.#commands.oldest;
    try {
      return await this.#dependencies.send(
        encodeSessionCommand(
          { session: this.id, sequence, lowestPendingSequence, command },
          mayHaveRun,
        ),
        limits,
      );
    } catch (error) {
      // The session is full. The cluster keeps every result from the oldest pending command on, so
      // one with an unknown outcome that is never retried would block the session. Abandon it.
      if (isCoreError(error) && error.details.limit === "session")
        this.#commands.abandon(lowestPendingSequence);
      throw error;
    }
  }
}

/** Throws if the options are invalid or their signal has aborted. */
function checkCall(options: CallOptions): void {
  const invalid = findCallOptionsError(options);
  if (invalid !== null) throw invalid;
  options.signal?.throwIfAborted();
}

/**
 * Retries until there is a result or the deadline passes. This is safe because sessions
 * deduplicate.
 * @param getBacklogMs - Returns the time allowed for the session's commands in flight.
 */
function sendUntilDone(
  dependencies: SessionDependencies,
  send: (limits: CallOptions) => Promise<Uint8Array>,
  options: CallOptions,
  state = new RetryState(true),
  getBacklogMs = () => 0,
): Promise<Uint8Array> {
  const { clock, retryTimers, requestTimeoutMs } = dependencies;
  let attemptMs = firstAttemptMs;
  return new RetryContext(clock, retryTimers, options, requestTimeoutMs).run(async (limits) => {
    const timeoutMs = Math.min(limits.timeoutMs, attemptMs + getBacklogMs());
    const startedAt = clock.now();
    try {
      return await send({ ...options, timeoutMs, retry: false });
    } finally {
      // A member reports a timeout somewhat before the caller's deadline, so an attempt that has
      // used most of its time counts as expired.
      if (clock.now() - startedAt >= 0.75 * timeoutMs) attemptMs *= 2;
    }
  }, state);
}

/** Adds the session and sequence to an error, so that it can be passed as `again`. */
function withCommandId(error: CoreError, session: number, sequence: number): CoreError {
  const { code, message, outcome, details } = error;
  return new CoreError(code, message, {
    outcome,
    cause: error.cause ?? error,
    details: { ...details, session, sequence },
  });
}
