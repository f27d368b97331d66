import type { Index } from "@octopii/raft";
import type { FileCatalog } from "../../replication/file-catalog.js";
import type { CopyStore } from "./copy-store.js";

/** The removals that run at once, and share the fsyncs of their folders. */
const batchSize = 64;

/** Removes the copies whose IDs have left the catalog, once nothing reads or retains them. */
export class CopyCleaner {
  readonly #catalog: FileCatalog;
  readonly #copies: CopyStore;
  /** The copies to remove, each with an index at which the catalog lacked it, in that order. */
  readonly #garbage = new Map<string, Index>();
  /** Copies that arrived before their `stage` entry. They wait until the catalog has reached it. */
  readonly #unknown = new Set<string>();
  readonly #readers = new Map<string, number>();
  readonly #retentions = new Set<() => Index>();
  #isRunning = false;

  constructor(catalog: FileCatalog, copies: CopyStore) {
    this.#catalog = catalog;
    this.#copies = copies;
  }

  /** Call it when a copy appears, or when its ID may have left the catalog. */
  review(id: string): void {
    this.#unknown.delete(id);
    if (!this.#copies.has(id) || this.#catalog.get(id) !== undefined) return;
    if (!this.#catalog.isGone(id)) this.#unknown.add(id);
    else if (!this.#garbage.has(id)) this.#garbage.set(id, this.#catalog.index);
  }

  /** Whether every copy that was deleted up to `index` has been removed. */
  isClean(index: Index): boolean {
    const [oldest = Infinity] = this.#garbage.values();
    return oldest > index;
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
    const batch: Promise<unknown>[] = [];
    for (const [id, index] of this.#garbage) {
      if (signal.aborted || (!isShort && this.#isRetained(index))) break;
      if (!this.#readers.has(id)) batch.push(remove(id));
      if (batch.length === batchSize) await Promise.all(batch.splice(0));
    }
    await Promise.all(batch);
    this.#isRunning = false;
    if (failures.length > 0) throw failures[0];
  }

  #isRetained(index: Index): boolean {
    return [...this.#retentions].some((getIndex) => index > getIndex());
  }
}
