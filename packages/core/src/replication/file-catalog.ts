import {
  addLengthPrefix,
  type ChunkReader,
  concatBytes,
  readU32,
  readU64,
  writeU64,
} from "@octopii/common";
import type { Index } from "@octopii/raft";
import { BTreeEx } from "sorted-btree/extended/index.js";
import {
  type FileEntry,
  type FileRecord,
  getStageIndex,
  getTag,
  type PutEntry,
  type StageEntry,
  toFileRecord,
} from "../protocol/file-entry.ts";
import { refPrefix } from "../protocol/file-ref.ts";
import { type RecentPut, RecentPuts } from "./recent-puts.ts";
import { UnsavedFiles } from "./unsaved-files.ts";

/** A constant, because replicas with different limits would diverge. */
export const maxFiles = 1_000_000;
/** The section that follows the catalog starts with a 1, so a reader can tell them apart. */
const sectionMarker = 2;
/** Takes the place of {@link sectionMarker} once there has been a `put` entry. */
const markerWithPuts = 3;
/** Takes the place of both once there is a key for uploads. */
const markerWithKey = 4;
const defaultListLimit = 1_000;
const recordsPerChunk = 500;

export type CatalogChange =
  | { readonly type: "staged"; readonly file: FileRecord }
  /** `bytes` is the content in a `put` entry, which the listener must not keep. */
  | {
      readonly type: "published";
      readonly file: FileRecord;
      readonly bytes: Uint8Array | undefined;
    }
  | { readonly type: "removed"; readonly file: FileRecord; readonly tag: string | undefined }
  | { readonly type: "restored" };

/** The catalog at one index. Later entries do not change it. */
export interface CatalogView {
  readonly index: Index;
  readonly staged: readonly FileRecord[];
  /** In the order of `listPublished`. */
  readonly published: Iterable<FileRecord>;
  readonly recentPuts?: readonly RecentPut[];
  readonly uploadKey?: string | undefined;
}

/** A clone shares the nodes of the tree, so it costs nothing for each file. */
export type FilesByName = BTreeEx<string, FileRecord>;

function compareNames(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function listPage(tree: FilesByName, prefix: string, after: string, limit: number): FileRecord[] {
  const files: FileRecord[] = [];
  for (const [name, file] of tree.entries(after < prefix ? prefix : `${after}\0`)) {
    if (files.length >= limit || !name.startsWith(prefix)) break;
    files.push(file);
  }
  return files;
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
  /**
   * The files of the `put` entries that this process has applied, until it has a copy of them. Not
   * replicated. It is kept here, because a start applies entries before the copies are known.
   */
  readonly unsaved: UnsavedFiles = new UnsavedFiles();
  #uploadKey: string | undefined;
  #recentPuts = new RecentPuts();
  #byId = new Map<string, FileRecord>();
  /** By tag, so that a resent `stage` finds its first attempt. */
  #staged = new Map<string, FileRecord>();
  #named: FilesByName = new BTreeEx(undefined, compareNames);
  /** They have their own tree, so that a listing of the named files need not pass over them. */
  #uploads: FilesByName = new BTreeEx(undefined, compareNames);
  readonly #listeners = new Set<(change: CatalogChange) => void>();

  /** The number of published files. */
  get count(): number {
    return this.#named.size + this.#uploads.size;
  }

  get uploadCount(): number {
    return this.#uploads.size;
  }

  /** See `deriveFileRef`. It must not appear in a log message, a status or an error. */
  get uploadKey(): string | undefined {
    return this.#uploadKey;
  }

  /** Returns a staged or published file. */
  get(id: string): FileRecord | undefined {
    return this.#byId.get(id);
  }

  /** Returns the published file with this name. */
  find(name: string): FileRecord | undefined {
    return this.#uploads.get(name) ?? this.#named.get(name);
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

  /** Omits the uploads unless `prefix` asks for them, so that an application's sweep meets none. */
  list(prefix: string, after = "", limit: number = defaultListLimit): FileRecord[] {
    const named = listPage(this.#named, prefix, after, limit);
    if (!prefix.startsWith(refPrefix)) return named;
    const files = [...named, ...listPage(this.#uploads, prefix, after, limit)];
    return files.sort((a, b) => compareNames(a.name, b.name)).slice(0, limit);
  }

  /** Returns the named files and then the uploads, each sorted by name. */
  listPublished(): FileRecord[] {
    return this.#named.valuesArray().concat(this.#uploads.valuesArray());
  }

  cloneUploads(): FilesByName {
    return this.#uploads.clone();
  }

  view(): CatalogView {
    const trees = [this.#named.clone(), this.cloneUploads()];
    return {
      index: this.index,
      staged: this.listStaged(),
      published: { [Symbol.iterator]: () => trees.values().flatMap((tree) => tree.values()) },
      recentPuts: this.#recentPuts.list(),
      uploadKey: this.#uploadKey,
    };
  }

  /** The listener runs while entries are applied, and must not throw. */
  subscribe(listener: (change: CatalogChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * @returns The ID if it is now staged, published or deleted as the entry requests, `exists`,
   *   `full` or `stale` for a refusal, and otherwise an empty string. Null if the catalog has
   *   passed `index`.
   */
  apply(index: Index, entry: FileEntry): string | null {
    if (index <= this.index) return null;
    this.index = index;
    if (entry.type === "stage") return this.#stage(entry);
    if (entry.type === "put") return this.#put(entry);
    if (entry.type === "key") {
      this.#uploadKey ??= entry.key;
      return "";
    }
    const file = this.#byId.get(entry.id);
    if (file === undefined) return "";
    const isStaged = this.isStaged(file.id);
    if (entry.type === "publish") {
      if (!isStaged) return file.id;
      const { replace, uploadedAt } = entry;
      return this.#publish(uploadedAt === undefined ? file : { ...file, uploadedAt }, replace);
    }
    if (isStaged !== (entry.type === "drop")) return "";
    if (isStaged) this.#staged.delete(getTag(file.id));
    else {
      this.#getTree(file).delete(file.name);
      this.bytes -= file.size;
    }
    this.#forget(file, entry.tag);
    return file.id;
  }

  #stage(entry: StageEntry): string {
    const known = this.#staged.get(entry.tag);
    if (known !== undefined) return known.id;
    if (!this.#hasRoomFor(entry.name)) return "full";
    const file = toFileRecord(this.index, entry);
    this.#staged.set(entry.tag, file);
    this.#byId.set(file.id, file);
    this.#emit({ type: "staged", file });
    return file.id;
  }

  #put(entry: PutEntry): string {
    const { tag, name, after } = entry;
    const known = this.#recentPuts.getResult(tag, after);
    if (known !== undefined) return known;
    if (!this.#recentPuts.reaches(after)) {
      const current = this.find(name)?.id ?? "";
      return getTag(current) === tag && getStageIndex(current) > after ? current : "stale";
    }
    let result = "full";
    if (this.#hasRoomFor(name)) {
      const file = toFileRecord(this.index, entry);
      this.unsaved.add(file);
      result = this.#publish(file, entry.replace, entry.bytes);
    }
    this.#recentPuts.add([tag, this.index, result]);
    return result;
  }

  #hasRoomFor(name: string): boolean {
    return this.#byId.size < maxFiles || this.find(name) !== undefined;
  }

  /** Equal content replaces the old ID too, so that a put repairs a file that has been lost. */
  #publish(file: FileRecord, replace: boolean, bytes?: Uint8Array): string {
    if (bytes === undefined) this.#staged.delete(getTag(file.id));
    const old = this.find(file.name);
    if (old !== undefined && old.checksum !== file.checksum && !replace) {
      this.#forget(file);
      return "exists";
    }
    this.#byId.set(file.id, file);
    this.#getTree(file).set(file.name, file);
    this.bytes += file.size - (old?.size ?? 0);
    if (old !== undefined) this.#forget(old);
    this.#emit({ type: "published", file, bytes });
    return file.id;
  }

  #getTree({ uploadedAt }: FileRecord): FilesByName {
    return uploadedAt === undefined ? this.#named : this.#uploads;
  }

  #forget(file: FileRecord, tag?: string): void {
    this.#byId.delete(file.id);
    this.unsaved.delete(file.id);
    this.#emit({ type: "removed", file, tag });
  }

  #emit(change: CatalogChange): void {
    for (const listener of this.#listeners) listener(change);
  }

  /**
   * Reads the output of {@link encodeCatalog}, which may be empty. It indexes each chunk as it
   * arrives, because a million files at once would block the event loop for seconds.
   */
  async restore(reader: ChunkReader): Promise<void> {
    const marker = await reader.peek();
    if (marker !== sectionMarker && marker !== markerWithPuts && marker !== markerWithKey) return;
    const index = readU64(await reader.expect(9), 1);
    const next = new FileCatalog();
    await readList<FileRecord>(reader, (file) => {
      next.#staged.set(getTag(file.id), file);
      next.#byId.set(file.id, file);
    });
    await readList<FileRecord>(reader, (file) => {
      if (index <= this.index) return;
      next.#getTree(file).set(file.name, file);
      next.#byId.set(file.id, file);
      next.bytes += file.size;
    });
    if (marker !== sectionMarker)
      await readList<RecentPut>(reader, (put) => next.#recentPuts.add(put));
    if (marker === markerWithKey)
      await readList<string>(reader, (key) => {
        next.#uploadKey = key;
      });
    if (index <= this.index) return;
    this.index = index;
    this.unsaved.clear();
    this.#recentPuts = next.#recentPuts;
    this.bytes = next.bytes;
    this.#staged = next.#staged;
    this.#named = next.#named;
    this.#uploads = next.#uploads;
    this.#uploadKey = next.#uploadKey;
    this.#byId = next.#byId;
    this.#emit({ type: "restored" });
  }
}

/**
 * Encodes nothing before the first file entry. Afterwards: `marker u8, index u64`, the staged
 * files, the published ones, and what the marker adds: the recent puts, and the key. Each list is a
 * series of chunks, the last one empty, and a chunk is `length u32, JSON array`.
 */
export function* encodeCatalog(view: CatalogView): Generator<Uint8Array> {
  const { index, staged, published, recentPuts = [], uploadKey } = view;
  if (index === 0) return;
  let marker = recentPuts.length > 0 ? markerWithPuts : sectionMarker;
  if (uploadKey !== undefined) marker = markerWithKey;
  const header = new Uint8Array(9);
  header[0] = marker;
  writeU64(header, 1, index);
  yield header;
  yield* encodeList(staged);
  yield* encodeList(published);
  if (marker !== sectionMarker) yield* encodeList(recentPuts);
  if (uploadKey !== undefined) yield* encodeList([uploadKey]);
}

function* encodeList(items: Iterable<unknown>): Generator<Uint8Array> {
  const chunk: unknown[] = [];
  for (const item of items)
    if (chunk.push(item) === recordsPerChunk) yield encodeChunk(chunk.splice(0));
  if (chunk.length > 0) yield encodeChunk(chunk);
  yield encodeChunk([]);
}

const encodeChunk = (items: readonly unknown[]): Uint8Array =>
  concatBytes(addLengthPrefix([Buffer.from(JSON.stringify(items))]));

async function readList<Item>(reader: ChunkReader, onItem: (item: Item) => void): Promise<void> {
  for (;;) {
    const bytes = await reader.expect(readU32(await reader.expect(4), 0));
    const items = JSON.parse(new TextDecoder().decode(bytes)) as Item[];
    if (items.length === 0) return;
    for (const item of items) onItem(item);
  }
}
