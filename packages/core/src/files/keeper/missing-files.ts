import type { Index } from "@octopii/raft";
import { type FileRecord, getStageIndex } from "../../protocol/file-entry.ts";

/** A file of the catalog of which this node has no intact copy. */
export interface MissingFile {
  readonly file: FileRecord;
  readonly sinceRound: number;
  /** The first round in which the background may fetch it. Infinity while it does. */
  dueRound: number;
}

/** The missing files, oldest first, with totals that a frequent `status()` can afford. */
export class MissingFiles {
  /** The missing files that no member could deliver, although all responded. */
  readonly lost: Set<string> = new Set();
  bytes = 0;
  /** The current round of the repair. */
  round = 0;
  readonly #byId = new Map<string, MissingFile>();

  get size(): number {
    return this.#byId.size;
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  get(id: string): MissingFile | undefined {
    return this.#byId.get(id);
  }

  /** A live iterator, which also reaches the files that are added later. */
  values(): IterableIterator<MissingFile> {
    return this.#byId.values();
  }

  *listLostFirst(): Generator<FileRecord> {
    for (const id of this.lost) yield (this.#byId.get(id) as MissingFile).file;
    for (const [id, { file }] of this.#byId) if (!this.lost.has(id)) yield file;
  }

  /** Replaces an earlier entry of the file. */
  add(missing: MissingFile): void {
    this.delete(missing.file.id);
    this.#byId.set(missing.file.id, missing);
    this.bytes += missing.file.size;
  }

  delete(id: string): void {
    this.bytes -= this.#byId.get(id)?.file.size ?? 0;
    this.#byId.delete(id);
    this.lost.delete(id);
  }

  hasAnyUpTo(index: Index): boolean {
    for (const id of this.#byId.keys()) if (getStageIndex(id) <= index) return true;
    return false;
  }
}
