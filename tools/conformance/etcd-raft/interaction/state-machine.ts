import type { Configuration, Entry, Index, SnapshotMetadata } from "./raft.ts";

/** The data of each snapshot, which our messages do not carry. */
const contents = new WeakMap<SnapshotMetadata, string>();

const text = new TextDecoder();

/** Appends every command to a string and keeps the state after each entry. */
export class StateMachine {
  #history: SnapshotMetadata[];

  constructor(start: SnapshotMetadata, content: string) {
    contents.set(start, content);
    this.#history = [start];
  }

  /** The state as of the last applied entry. */
  get latest(): SnapshotMetadata {
    const last = this.#history[this.#history.length - 1];
    if (last === undefined) throw new Error("the state machine has no state");
    return last;
  }

  get content(): string {
    return contents.get(this.latest) ?? "";
  }

  /** The newest state at or below `index`. */
  at(index: Index): SnapshotMetadata | undefined {
    return this.#history.findLast((snapshot) => snapshot.index <= index);
  }

  /**
   * Applies an entry unless a snapshot already covers it. @param configuration - the configuration
   * in effect after the entry.
   */
  apply({ index, term, kind, data }: Entry, configuration: Configuration): void {
    if (index <= this.latest.index) return;
    const snapshot: SnapshotMetadata = { index, term, configuration };
    contents.set(snapshot, kind === "command" ? this.content + text.decode(data) : this.content);
    this.#history.push(snapshot);
  }

  restore(snapshot: SnapshotMetadata): void {
    if (!contents.has(snapshot))
      throw new Error(`no data for the snapshot at index ${snapshot.index}`);
    this.#history = [snapshot];
  }

  /** Discards the states after `index`, as a restart from a snapshot at that index does. */
  rollBackTo(index: Index): void {
    this.#history = this.#history.filter((snapshot) => snapshot.index <= index);
  }
}
