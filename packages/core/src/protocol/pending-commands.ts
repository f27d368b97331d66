import { createHash } from "node:crypto";
import { CoreError, isCoreError } from "../types/errors.js";

/**
 * The results that the cluster keeps per session: a range of sequences starting at the lowest
 * pending one. Replicas with different values would diverge.
 */
export const maxResults = 1_024;
/**
 * A command with an unknown outcome is abandoned after this many new commands have returned a
 * result. Until then, the cluster must keep all of their results.
 */
const maxUnresolvedAge = 128;
/**
 * The window. A session cannot distinguish a lost command from one in the leader's queue. Without a
 * window, it would resend most of a burst, which makes that queue even longer.
 */
const maxInFlightCommands = 256;
const maxInFlightBytes = 16 * 1024 * 1024;
/**
 * How far new sequences may run ahead of a slow command in flight. If that command then times out,
 * the rest of {@link maxResults} lets the session continue while the command is still retryable.
 */
const maxLeadCommands = maxResults - maxUnresolvedAge - maxInFlightCommands;

/** A command with an unknown outcome. */
interface UnresolvedCommand {
  /** The SHA-256 of the command. */
  readonly digest: string;
  /** How many of the session's commands had returned a result when its call ended. */
  readonly since: number;
}

/**
 * The commands of a session whose results the cluster must keep: those in flight, and those with an
 * unknown outcome, which may be retried.
 */
export class PendingCommands {
  readonly #session: number;
  #next = 1;
  #results = 0;
  #bytesInFlight = 0;
  /** The pending sequences, in ascending order. A retry keeps its position. */
  readonly #open = new Set<number>();
  /** The pending commands that are not in flight, oldest first. */
  readonly #unresolved = new Map<number, UnresolvedCommand>();

  constructor(session: number) {
    this.#session = session;
  }

  /** The lowest pending sequence. Results below it are no longer needed. */
  get oldest(): number {
    const [oldest = this.#next] = this.#open;
    return oldest;
  }

  get inFlight(): number {
    return this.#open.size - this.#unresolved.size;
  }

  get bytesInFlight(): number {
    return this.#bytesInFlight;
  }

  /** Whether a new command may begin. Always true if no command is in flight. */
  get hasRoom(): boolean {
    if (this.inFlight >= maxInFlightCommands) return false;
    if (this.#bytesInFlight >= maxInFlightBytes) return false;
    for (const sequence of this.#open)
      if (!this.#unresolved.has(sequence)) return this.#next - sequence < maxLeadCommands;
    return true;
  }

  /** Allocates the sequence of a new command. Requires {@link hasRoom}. */
  begin(bytes: number): number {
    const sequence = this.#next++;
    // The cluster would refuse this sequence while one that far behind is pending.
    this.abandon(sequence - maxResults);
    this.#open.add(sequence);
    this.#bytesInFlight += bytes;
    return sequence;
  }

  /**
   * Returns the sequence of the command that failed with `error`, for a retry.
   * @throws {CoreError} `SESSION_EXPIRED` if the command is no longer pending.
   * @throws {TypeError} if `command` differs from the original.
   */
  retry(command: Uint8Array, error: unknown): number {
    const { session, sequence } = isCoreError(error) ? error.details : {};
    const unresolved =
      session === this.#session ? this.#unresolved.get(sequence as number) : undefined;
    if (unresolved === undefined) throw resultEvictedError(error);
    if (unresolved.digest !== computeDigest(command))
      throw new TypeError(
        "The error passed as `again` belongs to another command. Retry with the same bytes.",
      );
    this.#unresolved.delete(sequence as number);
    this.#bytesInFlight += command.length;
    return sequence as number;
  }

  /** Marks a command as finished. It will not be retried. */
  end(sequence: number, command: Uint8Array): void {
    this.#open.delete(sequence);
    this.#bytesInFlight -= command.length;
  }

  /** Marks a command's outcome as unknown. The caller may retry it. */
  markUnknown(sequence: number, command: Uint8Array): void {
    this.#bytesInFlight -= command.length;
    this.#unresolved.set(sequence, { digest: computeDigest(command), since: this.#results });
  }

  /**
   * Abandons a command with an unknown outcome, unless it is in flight, to free space in the
   * session.
   */
  abandon(sequence: number): void {
    if (this.#unresolved.delete(sequence)) this.#open.delete(sequence);
  }

  /**
   * Counts the result of a new command. Failures and retries do not count, or the commands of a
   * window that times out in an outage would evict each other.
   */
  countResult(): void {
    this.#results += 1;
    for (const [sequence, { since }] of this.#unresolved) {
      if (this.#results - since < maxUnresolvedAge) return;
      this.abandon(sequence);
    }
  }
}

const computeDigest = (command: Uint8Array): string =>
  createHash("sha256").update(command).digest("base64");

function resultEvictedError(cause: unknown): CoreError {
  const message =
    "Cannot retry this command: it was abandoned, has completed, is already being retried, or belongs to another session.";
  return new CoreError("OCTOPII_CORE_SESSION_EXPIRED", message, { outcome: "unknown", cause });
}
