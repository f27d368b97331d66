import { createHash } from "node:crypto";
import { CoreError, isCoreError } from "../types/errors.js";

/**
 * A command with an unknown outcome is abandoned after this many later commands have finished.
 * Until then, the cluster must keep all of their results.
 */
const maxUnresolvedAge = 128;

/** A command with an unknown outcome. */
interface UnresolvedCommand {
  /** The SHA-256 of the command. */
  readonly digest: string;
  /** How many of the session's commands had finished when its call ended. */
  readonly since: number;
}

/**
 * The commands of a session whose results the cluster must keep: those in flight, and those with an
 * unknown outcome, which may be retried.
 */
export class PendingCommands {
  readonly #session: number;
  #next = 1;
  #ended = 0;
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

  /** Allocates the sequence of a new command. */
  begin(): number {
    const sequence = this.#next++;
    this.#open.add(sequence);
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
    return sequence as number;
  }

  /** Marks a command as finished. It will not be retried. */
  end(sequence: number): void {
    this.#open.delete(sequence);
    this.#countEnded();
  }

  /** Marks a command's outcome as unknown. The caller may retry it. */
  markUnknown(sequence: number, command: Uint8Array): void {
    this.#countEnded();
    this.#unresolved.set(sequence, { digest: computeDigest(command), since: this.#ended });
  }

  /**
   * Abandons a command with an unknown outcome, unless it is in flight, to free space in the
   * session.
   */
  abandon(sequence: number): void {
    if (this.#unresolved.delete(sequence)) this.#open.delete(sequence);
  }

  #countEnded(): void {
    this.#ended += 1;
    for (const [sequence, { since }] of this.#unresolved) {
      if (this.#ended - since < maxUnresolvedAge) return;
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
