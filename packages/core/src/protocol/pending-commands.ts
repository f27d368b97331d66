import { createHash } from "node:crypto";
import { CoreError, isCoreError } from "../types/errors.js";

/** A command that is in doubt is given up when so many others have ended since: until then the cluster keeps the results of all of them. */
const maxDoubts = 128;

/** A command whose caller does not know what became of it. */
interface Doubt {
  /** Of its bytes. */
  readonly digest: string;
  /** How many commands of the session had ended by then. */
  readonly since: number;
}

/** The commands of one session whose results the cluster is to keep: those on their way, and those in doubt, which may be sent again. */
export class PendingCommands {
  readonly #session: number;
  #next = 1;
  #ended = 0;
  /** Their sequences, in order: one that is sent again keeps its place. */
  readonly #open = new Set<number>();
  /** Those of the open ones that are not on their way, from the longest in doubt to the latest. */
  readonly #doubts = new Map<number, Doubt>();

  constructor(session: number) {
    this.#session = session;
  }

  /** Nobody waits for an answer to what was before this sequence. */
  get oldest(): number {
    const [oldest = this.#next] = this.#open;
    return oldest;
  }

  /** @returns the sequence of a new command. */
  begin(): number {
    const sequence = this.#next++;
    this.#open.add(sequence);
    return sequence;
  }

  /** @returns the sequence of the command that `error` left in doubt. @throws {CoreError} `RESULT_EVICTED`; TypeError if it was another command. */
  repeat(command: Uint8Array, error: unknown): number {
    const { session, sequence } = isCoreError(error) ? error.details : {};
    const doubt = session === this.#session ? this.#doubts.get(sequence as number) : undefined;
    if (doubt === undefined) throw notRepeatable(error);
    if (doubt.digest !== digestOf(command))
      throw new TypeError(
        "The error in `again` is about another command; send the same bytes again.",
      );
    this.#doubts.delete(sequence as number);
    return sequence as number;
  }

  /** Nobody will send it again. */
  end(sequence: number): void {
    this.#open.delete(sequence);
    this.#countEnded();
  }

  /** Its caller may send it again. */
  doubt(sequence: number, command: Uint8Array): void {
    this.#countEnded();
    this.#doubts.set(sequence, { digest: digestOf(command), since: this.#ended });
  }

  /** Makes room in the cluster, if the command is in doubt and not on its way. */
  giveUp(sequence: number): void {
    if (this.#doubts.delete(sequence)) this.#open.delete(sequence);
  }

  #countEnded(): void {
    this.#ended += 1;
    for (const [sequence, { since }] of this.#doubts) {
      if (this.#ended - since < maxDoubts) return;
      this.giveUp(sequence);
    }
  }
}

const digestOf = (command: Uint8Array): string =>
  createHash("sha256").update(command).digest("base64");

function notRepeatable(cause: unknown): CoreError {
  const message =
    "The session does not keep this command: it was given up, has its answer, is on its way again, or is another session's.";
  return new CoreError("OCTOPII_CORE_RESULT_EVICTED", message, { outcome: "unknown", cause });
}
