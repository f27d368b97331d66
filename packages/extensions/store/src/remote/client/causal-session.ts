import type { StatePosition } from "../../execution/requests/batch.ts";

/** No node reaches this position, so a session that needs it reads linearizably. */
const unknown: StatePosition = { revision: Infinity, entries: Infinity };

/**
 * Orders two states. The revision decides first, because a restore from a backup moves it forward,
 * whereas the count of entries may go back. The count breaks ties, because a write to system tables
 * alone, such as a new job, does not raise the revision.
 */
const isBefore = (a: StatePosition, b: StatePosition): boolean =>
  a.revision < b.revision || (a.revision === b.revision && a.entries < b.entries);

/**
 * Tracks the oldest state that a causal session may read. The session's queries run on any node,
 * and one that lags could hide a write that the session has made or seen. Each response therefore
 * carries its node's position. If `accept` rejects that, `Caller` repeats the query as a
 * linearizable read. The token carries the position from one session to the next.
 */
export class SessionPosition {
  /**
   * What the token claims, until a command or a linearizable read has made it unnecessary. A token
   * that is forged or from another store thus costs one such read, and cannot block the session.
   */
  #claimed: StatePosition | null;
  /** The newest state that the session's own calls have seen. */
  #seen: StatePosition = { revision: 0, entries: 0 };

  constructor(token: string) {
    const [, revision, entries] = /^(\d{1,16})\.(\d{1,16})$/.exec(token) ?? [];
    const claimed = { revision: Number(revision), entries: Number(entries) };
    const isValid = Number.isSafeInteger(claimed.revision) && Number.isSafeInteger(claimed.entries);
    this.#claimed = isValid ? claimed : unknown;
  }

  get required(): StatePosition {
    return this.#claimed !== null && isBefore(this.#seen, this.#claimed)
      ? this.#claimed
      : this.#seen;
  }

  get token(): string {
    const { required } = this;
    return required === unknown ? "" : `${required.revision}.${required.entries}`;
  }

  /** Whether the session has a position that a node could have reached. */
  get isKnown(): boolean {
    return this.#claimed !== unknown;
  }

  /** Records the state of a stale read and returns true, unless the state is too old. */
  accept(position: StatePosition): boolean {
    if (isBefore(position, this.required)) return false;
    this.#seen = position;
    return true;
  }

  /** Records the state of a command or a linearizable read, which has all earlier commits. */
  readonly confirm = (position: StatePosition): void => {
    this.#claimed = null;
    if (isBefore(this.#seen, position)) this.#seen = position;
  };
}
