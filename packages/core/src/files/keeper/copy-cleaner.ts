import type { Index } from "@octopii/raft";
import type { FileCatalog } from "../../replication/file-catalog.ts";
import type { CopyStore } from "../disk/copy-store.ts";
import type { PackStore } from "../disk/pack-store.ts";

/** The removals that run at once, and share the fsyncs of their folders. */
const batchSize = 64;
/** The removal of a packed copy awaits nothing, so a pass could otherwise block the event loop. */
const maxRemovalsPerPass = 50_000;

/** Removes the copies whose IDs have left the catalog, once nothing reads or retains them. */
export class CopyCleaner {
  /** Set it to make the next pass erase every deleted member of a pack. */
  isUrgent = false;
  readonly #catalog: FileCatalog;
  readonly #copies: CopyStore;
  readonly #packs: PackStore;
  /** The copies to remove, each with an index at which the catalog lacked it, in that order. */
  readonly #garbage = new Map<string, Index>();
  /** Copies that arrived before their `stage` entry. They wait until the catalog has reached it. */
  readonly #unknown = new Set<string>();
  readonly #readers = new Map<string, number>();
  readonly #retentions = new Set<() => Index>();
  #isRunning = false;

  constructor(catalog: FileCatalog, copies: CopyStore, packs: PackStore) {
    this.#catalog = catalog;
    this.#copies = copies;
    this.#packs = packs;
  }

  /**
   * Call it when a copy appears, or when its ID may have left the catalog.
   * @param isPassed - Whether the log has been applied beyond the ID, even if the catalog's own
   *   index has not reached it.
   */
  review(id: string, isPassed = false): void {
    this.#unknown.delete(id);
    if (this.#catalog.get(id) !== undefined || !this.#has(id)) return;
    if (!isPassed && !this.#catalog.isGone(id)) this.#unknown.add(id);
    else if (!this.#garbage.has(id)) this.#garbage.set(id, this.#catalog.index);
  }

  /** Whether every copy that was deleted up to `index` has been removed. */
  isClean(index: Index): boolean {
    const [oldest = Infinity] = this.#garbage.values();
    return oldest > index && this.#packs.isClean(index);
  }

  /** Keeps a copy until the result is called. */
  pin(id: string): () => void {
    this.#readers.set(id, (this.#readers.get(id) ?? 0) + 1);
    return () => {
      const count = (this.#readers.get(id) as number) - 1;
      if (count === 0) this.#readers.delete(id);
      else this.#readers.set(id, count);
    };
  }

  /**
   * Keeps the copies that left the catalog after `getIndex()`, until the result is called or a file
   * does not fit.
   */
  retain(getIndex: () => Index): () => void {
    this.#retentions.add(getIndex);
    return () => this.#retentions.delete(getIndex);
  }

  /** Whether a copy must stay if it left the catalog at `index`. */
  isRetained(index: Index): boolean {
    return [...this.#retentions].some((getIndex) => index > getIndex());
  }

  /** Runs a pass, unless one is running. Rejects at its end if a removal has failed. */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const failures: unknown[] = [];
    const remove = (id: string): Promise<unknown> =>
      this.#copies.remove(id).then(
        () => this.#garbage.delete(id),
        (error: unknown) => failures.push(error),
      );
    for (const id of [...this.#unknown]) this.review(id);
    const { isShort } = this.#copies.space;
    this.#copies.space.isShort = false;
    const isThorough = isShort || this.isUrgent;
    this.isUrgent = false;
    const batch: Promise<unknown>[] = [];
    let count = 0;
    for (const [id, index] of this.#garbage) {
      if (signal.aborted || (!isShort && this.isRetained(index))) break;
      if (this.#readers.has(id)) continue;
      if (++count > maxRemovalsPerPass) break;
      // A damaged member of a pack has been repaired with a copy of its own, so a file may be both.
      const isOnlyPacked = this.#packs.has(id) && !this.#copies.has(id);
      this.#packs.remove(id, index);
      if (isOnlyPacked) this.#garbage.delete(id);
      else batch.push(remove(id));
      if (batch.length === batchSize) await Promise.all(batch.splice(0));
    }
    await Promise.all(batch);
    await this.#packs.compact(isThorough, signal).catch((error: unknown) => failures.push(error));
    this.#isRunning = false;
    if (failures.length > 0) throw failures[0];
  }

  #has(id: string): boolean {
    return this.#copies.has(id) || this.#packs.has(id);
  }
}
