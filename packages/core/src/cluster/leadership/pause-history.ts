/** Each failover adds at most one term, so this covers far more than a call's deadline. */
const maxTerms = 64;

/** The start or the end of a leader's pause. */
export interface PauseRecord {
  readonly term: number;
  /** Orders the announcements of one term, which all come from one process. */
  readonly sequence: number;
  /** The resent commands that the leader runs in the pause. Empty at its end. */
  readonly commandIds: readonly string[];
}

/**
 * The last announcement of each recent leader. If that lists commands, the leader was lost before
 * it ended its pause, and one of them may have crashed it.
 *
 * A new leader merges the histories of a majority. A command runs only after a majority knows of
 * its pause, so one of them has that start. A voter that has missed the end accuses no command if
 * another one has received it, because the later announcement wins.
 */
export class PauseHistory {
  readonly #records = new Map<number, PauseRecord>();

  add({ term, sequence, commandIds }: PauseRecord): void {
    const known = this.#records.get(term);
    if (known !== undefined && known.sequence >= sequence) return;
    this.#records.set(term, { term, sequence, commandIds });
    if (this.#records.size > maxTerms) this.#records.delete(Math.min(...this.#records.keys()));
  }

  /** Returns the records of the terms before `pause`, with only the commands that it lists too. */
  listEarlier(pause: PauseRecord): PauseRecord[] {
    const listed = new Set(pause.commandIds);
    if (listed.size === 0) return [];
    return [...this.#records.values()]
      .filter(({ term }) => term < pause.term)
      .map((one) => ({ ...one, commandIds: one.commandIds.filter((id) => listed.has(id)) }));
  }
}
