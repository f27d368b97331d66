import type { SeededRandom } from "../random/seeded-random.ts";
import type { DirectoryNode, DiskNode } from "./nodes.ts";
import type { SurvivalMode } from "./survival.ts";

/** The creation, replacement or removal of one directory entry. */
export interface EntryChange {
  readonly directory: DirectoryNode;
  readonly name: string;
  /** Null removes the name. */
  readonly entry: DiskNode | null;
}

/** Entry changes that are applied atomically. For example, a rename consists of two. */
type DirectoryOperation = readonly EntryChange[];

/** Above this count the oldest operations become durable, like a periodic journal commit. */
const maxPending = 4096;

function set(entries: Map<string, DiskNode>, change: EntryChange): void {
  if (change.entry === null) entries.delete(change.name);
  else entries.set(change.name, change.entry);
}

function key(change: EntryChange): string {
  return `${change.directory.id}/${change.name}`;
}

/** The ordered directory operations that are visible to processes but not yet durable. */
export class DirectoryJournal {
  #pending: DirectoryOperation[] = [];

  /** Applies an operation to the page cache. */
  perform(operation: DirectoryOperation): void {
    for (const change of operation) set(change.directory.cached, change);
    this.#pending.push(operation);
    if (this.#pending.length > maxPending)
      this.#commit(new Set(this.#pending.slice(0, maxPending / 2)));
  }

  /** Returns the pending operations on `directory`. An fsync that starts now covers them. */
  getPending(directory: DirectoryNode): ReadonlySet<DirectoryOperation> {
    return new Set(
      this.#pending.filter((operation) =>
        operation.some((change) => change.directory === directory),
      ),
    );
  }

  /** Makes `operations` durable, together with all earlier operations on the same names. */
  sync(operations: ReadonlySet<DirectoryOperation>): void {
    const needed = new Set<string>();
    const chosen = new Set<DirectoryOperation>();
    for (const operation of this.#pending.toReversed()) {
      if (!operations.has(operation) && !operation.some((change) => needed.has(key(change))))
        continue;
      chosen.add(operation);
      for (const change of operation) needed.add(key(change));
    }
    this.#commit(chosen);
  }

  /**
   * Simulates a failed fsync: `operations` and all operations that depend on them are marked clean
   * without becoming durable.
   */
  failSync(operations: ReadonlySet<DirectoryOperation>): void {
    const dropped = new Set<string>();
    this.#pending = this.#pending.filter((operation) => {
      const drop =
        operations.has(operation) || operation.some((change) => dropped.has(key(change)));
      if (drop) for (const change of operation) dropped.add(key(change));
      return !drop;
    });
  }

  /**
   * Simulates a power failure. Depending on `mode`, a prefix of the operations survives, or a
   * subset that preserves the order per name.
   */
  losePower(mode: SurvivalMode, random: SeededRandom): void {
    const pending = this.#pending;
    if (mode === "keep") this.#commit(new Set(pending));
    else if (mode === "prefix")
      this.#commit(new Set(pending.slice(0, random.below(pending.length + 1))));
    else if (mode === "subset") {
      const lost = new Set<string>();
      const kept = new Set<DirectoryOperation>();
      for (const operation of pending) {
        if (random.chance(1, 2) && !operation.some((change) => lost.has(key(change))))
          kept.add(operation);
        else for (const change of operation) lost.add(key(change));
      }
      this.#commit(kept);
    }
    this.#pending = [];
  }

  #commit(chosen: ReadonlySet<DirectoryOperation>): void {
    this.#pending = this.#pending.filter((operation) => {
      if (!chosen.has(operation)) return true;
      for (const change of operation) set(change.directory.durable, change);
      return false;
    });
  }
}
