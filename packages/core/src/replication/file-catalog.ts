import {
  addLengthPrefix,
  type ChunkReader,
  concatBytes,
  readU32,
  readU64,
  writeU64,
} from "@octopii/common";
import type { Index } from "@octopii/raft";
import {
  type FileEntry,
  type FileRecord,
  getStageIndex,
  getTag,
  type StageEntry,
  toFileRecord,
} from "../protocol/file-entry.js";

/** A constant, because replicas with different limits would diverge. */
export const maxFiles = 1_000_000;
/** The section that follows the catalog starts with a 1, so a reader can tell them apart. */
const sectionMarker = 2;
const recordsPerChunk = 500;

export type CatalogChange =
  | { readonly type: "staged" | "published"; readonly file: FileRecord }
  | { readonly type: "removed"; readonly file: FileRecord; readonly tag: string | undefined }
  | { readonly type: "restored" };

/** The catalog at one index. Later entries do not change it. */
export interface CatalogView {
  readonly index: Index;
  readonly staged: readonly FileRecord[];
  /** Sorted by name. */
  readonly published: readonly FileRecord[];
}

/**
 * The names and checksums of the replicated files. Part of the replicated state.
 *
 * A skip or a repair rolls the application's state back, and replays the log. If the catalog
 * followed, it would lack files for a while, and the clean-up would remove their copies. No file
 * entry depends on that state, so the catalog ignores entries and snapshots that it has passed.
 */
export class FileCatalog {
  /** The index of the last file entry; 0 if there has been none. */
  index: Index = 0;
  /** The total size of the published files. */
  bytes = 0;
  #byId = new Map<string, FileRecord>();
  /** By tag, so that a resent `stage` finds its first attempt. */
  #staged = new Map<string, FileRecord>();
  #published: FileRecord[] = [];
  readonly #listeners = new Set<(change: CatalogChange) => void>();

  /** The number of published files. */
  get count(): number {
    return this.#published.length;
  }

  /** Returns a staged or published file. */
  get(id: string): FileRecord | undefined {
    return this.#byId.get(id);
  }

  /** Returns the published file with this name. */
  find(name: string): FileRecord | undefined {
    const file = this.#published[this.#search(name)];
    return file?.name === name ? file : undefined;
  }

  isStaged(id: string): boolean {
    return this.#staged.get(getTag(id))?.id === id;
  }

  /** Whether the ID has left the catalog. One that the catalog has yet to reach has not. */
  isGone(id: string): boolean {
    return getStageIndex(id) <= this.index && !this.#byId.has(id);
  }

  listStaged(): FileRecord[] {
    return [...this.#staged.values()];
  }

  list(prefix: string, after: string, limit: number): FileRecord[] {
    const start = this.#search(after < prefix ? prefix : `${after}\0`);
    return this.#published.slice(start, start + limit).filter((one) => one.name.startsWith(prefix));
  }

  view(): CatalogView {
    return { index: this.index, staged: this.listStaged(), published: this.#published.slice() };
  }

  /** The listener runs while entries are applied, and must not throw. */
  subscribe(listener: (change: CatalogChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * @returns The ID if it is now staged, published or deleted as the entry requests, `exists` or
   *   `full` for a refusal, and otherwise an empty string. Null if the catalog has passed `index`.
   */
  apply(index: Index, entry: FileEntry): string | null {
    if (index <= this.index) return null;
    this.index = index;
    if (entry.type === "stage") return this.#stage(entry);
    const file = this.#byId.get(entry.id);
    if (file === undefined) return "";
    const isStaged = this.isStaged(file.id);
    if (entry.type === "publish") return isStaged ? this.#publish(file, entry.replace) : file.id;
    if (isStaged !== (entry.type === "drop")) return "";
    if (isStaged) this.#staged.delete(getTag(file.id));
    else {
      this.#published.splice(this.#search(file.name), 1);
      this.bytes -= file.size;
    }
    this.#forget(file, entry.tag);
    return file.id;
  }

  #stage(entry: StageEntry): string {
    const known = this.#staged.get(entry.tag);
    if (known !== undefined) return known.id;
    if (this.#byId.size >= maxFiles && this.find(entry.name) === undefined) return "full";
    const file = toFileRecord(this.index, entry);
    this.#staged.set(entry.tag, file);
    this.#byId.set(file.id, file);
    this.#emit({ type: "staged", file });
    return file.id;
  }

  /** Equal content replaces the old ID too, so that a put repairs a file that has been lost. */
  #publish(file: FileRecord, replace: boolean): string {
    this.#staged.delete(getTag(file.id));
    const old = this.find(file.name);
    if (old !== undefined && old.checksum !== file.checksum && !replace) {
      this.#forget(file);
      return "exists";
    }
    this.#published.splice(this.#search(file.name), old === undefined ? 0 : 1, file);
    this.bytes += file.size - (old?.size ?? 0);
    if (old !== undefined) this.#forget(old);
    this.#emit({ type: "published", file });
    return file.id;
  }

  #forget(file: FileRecord, tag?: string): void {
    this.#byId.delete(file.id);
    this.#emit({ type: "removed", file, tag });
  }

  #emit(change: CatalogChange): void {
    for (const listener of this.#listeners) listener(change);
  }

  /** Returns the position of the first published file whose name is not below `name`. */
  #search(name: string): number {
    let low = 0;
    for (let high = this.#published.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.#published[middle] as FileRecord).name < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Reads the output of {@link encodeCatalog}, which may be empty. */
  async restore(reader: ChunkReader): Promise<void> {
    if ((await reader.peek()) !== sectionMarker) return;
    const index = readU64(await reader.expect(9), 1);
    const staged = await readRecords(reader);
    const published = await readRecords(reader);
    if (index <= this.index) return;
    this.index = index;
    this.#staged = new Map(staged.map((file) => [getTag(file.id), file]));
    this.#published = published;
    this.#byId = new Map();
    for (const file of [...staged, ...published]) this.#byId.set(file.id, file);
    this.bytes = published.reduce((sum, { size }) => sum + size, 0);
    this.#emit({ type: "restored" });
  }
}

/**
 * Encodes nothing before the first file entry. Afterwards: `marker u8, index u64`, the staged files
 * and the published ones. Each list is a series of `length u32, JSON array`, the last one empty.
 */
export function* encodeCatalog({ index, staged, published }: CatalogView): Generator<Uint8Array> {
  if (index === 0) return;
  const header = new Uint8Array(9);
  header[0] = sectionMarker;
  writeU64(header, 1, index);
  yield header;
  for (const files of [staged, published]) {
    for (let at = 0; at < files.length; at += recordsPerChunk)
      yield encodeRecords(files.slice(at, at + recordsPerChunk));
    yield encodeRecords([]);
  }
}

const encodeRecords = (files: readonly FileRecord[]): Uint8Array =>
  concatBytes(addLengthPrefix([Buffer.from(JSON.stringify(files))]));

async function readRecords(reader: ChunkReader): Promise<FileRecord[]> {
  const files: FileRecord[] = [];
  for (;;) {
    const bytes = await reader.expect(readU32(await reader.expect(4), 0));
    const some = JSON.parse(new TextDecoder().decode(bytes)) as FileRecord[];
    if (some.length === 0) return files;
    files.push(...some);
  }
}
