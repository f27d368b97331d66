import { hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { getErrorCode, ifMissing, readU32, writeU32 } from "@octopii/common";
import type { File, FileSystem } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import type { FileContent } from "../../protocol/file-entry.ts";
import type { PackList } from "../../protocol/file-methods.ts";
import type { CopyStore } from "./copy-store.ts";
import type { FolderSyncer } from "./folder-syncer.ts";

/** These two limits bound what the removal of one file rewrites. */
export const maxPackBytes: number = 512 * 1024;
export const maxPackMembers = 256;
/** A start opens every pack, but no ordinary copy, so fewer files get a copy each. */
export const minPackMembers = 4;

/** Reading this much between two members costs less than a second read. */
const maxSkippedBytes = 32 * 1024;
/** The packs that a start reads, or a removal rewrites, at once. */
const maxConcurrentPacks = 4;
/** The packs that a compaction rewrites although most of their members remain. */
const maxExtraRewrites = 16;

/** A small file and its bytes. */
export interface PackMember {
  readonly id: string;
  readonly bytes: Uint8Array;
}

/** Where a member's bytes are in its pack. */
interface Place {
  readonly id: string;
  readonly start: number;
  readonly end: number;
}

interface Pack {
  readonly path: string;
  list: PackList;
  /** The last rewrite. A rewrite moves the members, so a read that overlaps one starts over. */
  rewrite: Promise<unknown> | undefined;
}

const ignore = (): void => undefined;

/** A bad sector fails only the reads that include it. */
function ignoreBadSector(error: unknown): null {
  if (getErrorCode(error) === "EIO") return null;
  throw error;
}

/**
 * The copies of small files that share a file in `blobs/packs`, and with it an inode and an fsync.
 *
 * A pack has `length u32, CRC-32 u32`, its list as JSON, the members' bytes, and then the list, its
 * length and its CRC again, so that one damaged sector does not lose every member. A member needs
 * no CRC, because a read checks its SHA-256. A pack is never changed, only replaced.
 */
export class PackStore {
  /** The packs without a readable list. They may contain any file, also a deleted one. */
  readonly unreadable: Set<string> = new Set();
  readonly #copies: CopyStore;
  readonly #fileSystem: FileSystem;
  readonly #folder: string;
  readonly #folders: FolderSyncer;
  /** An ID is in several packs if one was unreadable for a while, or came from another node. */
  readonly #packs = new Map<string, readonly Pack[]>();
  /** The packs that still contain removed members, oldest first. */
  readonly #dirty = new Map<Pack, { index: Index; readonly ids: Set<string> }>();
  /** The size of each pack's file, by its path. */
  readonly #sizes = new Map<string, number>();
  /**
   * The packs that are being read. A rewrite replaces the list, so later reads open the new file.
   */
  readonly #opened = new Map<PackList, { readonly file: Promise<File>; readers: number }>();
  #bytes = 0;

  constructor(copies: CopyStore) {
    this.#copies = copies;
    this.#fileSystem = copies.fileSystem;
    this.#folder = `${copies.root}/packs`;
    this.#folders = copies.folders;
  }

  get ids(): Iterable<string> {
    return this.#packs.keys();
  }

  /** The size of all packs, with the removed members that they still contain. */
  get bytes(): number {
    return this.#bytes;
  }

  has(id: string): boolean {
    return this.#packs.has(id);
  }

  /** Reads the list of each pack. Unless it is read-only, it also removes temporary files. */
  async load({ isReadOnly }: { readonly isReadOnly?: boolean } = {}): Promise<void> {
    this.#packs.clear();
    this.unreadable.clear();
    const names = await this.#fileSystem.readDirectory(this.#folder).catch(ifMissing([]));
    await forEachPack(names, async (name) => {
      const path = `${this.#folder}/${name}`;
      if (name.endsWith(".tmp") && !isReadOnly) await this.#fileSystem.remove(path);
      if (!name.endsWith(".pack")) return;
      const list = await this.#withPack(path, async (file) => {
        const size = await file.size();
        this.#setSize(path, size);
        return readList(file, size);
      }).catch(ignoreBadSector);
      if (list === null) this.unreadable.add(path);
      else this.#add(path, list);
    });
    if (isReadOnly || names.length === 0) return;
    // A process may have died before it synced a name, which a power loss could still remove.
    await this.#folders.make(this.#folder);
    await this.#folders.commit(this.#folder);
  }

  /** @param name - Unique in the cluster, because a recovery may merge the members' folders. */
  async write(name: string, members: readonly PackMember[]): Promise<void> {
    const path = `${this.#folder}/${name}.pack`;
    try {
      await this.#folders.make(this.#folder);
      await this.#folders.commit(this.#folder, () => this.#replace(path, members));
      this.#add(path, toList(members));
    } catch (error) {
      this.#folders.forget();
      await this.#unlink(path).catch(() => this.unreadable.add(path));
      throw error;
    }
  }

  /** Returns a member in a buffer of its own. Throws if it is missing or damaged. */
  async read({ id, size, checksum }: FileContent): Promise<Uint8Array> {
    for (;;) {
      const [pack] = this.#packs.get(id) ?? [];
      if (pack === undefined) throw new Error(`No pack has ${id}.`);
      const { rewrite } = pack;
      await rewrite;
      const bytes = Buffer.allocUnsafeSlow(size);
      const start = locateMember(pack.list, id);
      const length = await this.#withSharedPack(pack, (file) => file.read(bytes, start));
      if (length === size && hash("sha256", bytes, "hex") === checksum) return bytes;
      if (pack.rewrite === rewrite) throw new Error(`${id} in ${pack.path} is damaged.`);
    }
  }

  /**
   * Yields those of `ids` that are in a pack, one pack at a time, and opens each pack once. It
   * skips a pack that it cannot read. The bytes are views, and are not verified: damage or a
   * concurrent rewrite can make them wrong. The caller checks them, and uses {@link read} for the
   * rest.
   */
  async *readMany(ids: Iterable<string>): AsyncGenerator<PackMember[], void, void> {
    const wanted = new Set(ids);
    for (const pack of this.#findPacks(wanted)) {
      await pack.rewrite;
      const places = listMembers(pack.list).filter(({ id }) => wanted.has(id));
      const read = (file: File): Promise<PackMember[]> => readMembers(file, places);
      const members = await this.#withSharedPack(pack, read).catch(() => []);
      if (members.length > 0) yield members;
    }
  }

  /** Returns all members of the packs that have one of `ids`, except the removed ones. */
  listNeighbors(ids: Iterable<string>): string[] {
    return [...this.#findPacks(ids)].flatMap(({ list }) => list[0].filter((id) => this.has(id)));
  }

  #findPacks(ids: Iterable<string>): Set<Pack> {
    return new Set(Iterator.from(ids).flatMap((id) => this.#packs.get(id)?.slice(0, 1) ?? []));
  }

  /**
   * Forgets a member. Its content stays on the disk until {@link compact} has rewritten its pack.
   * @param index - An index at which the catalog lacked it.
   */
  remove(id: string, index: Index): void {
    for (const pack of this.#packs.get(id) ?? []) {
      const dirty = this.#dirty.getOrInsertComputed(pack, () => ({ index, ids: new Set() }));
      dirty.index = Math.min(dirty.index, index);
      dirty.ids.add(id);
    }
    this.#packs.delete(id);
  }

  /** Whether the content of every member that was removed with up to `index` is gone. */
  isClean(index: Index): boolean {
    return this.#dirty.values().every((dirty) => dirty.index > index);
  }

  /**
   * Rewrites the packs that are at least half removed, and a few of the others. A rewrite for each
   * removal would make scattered deletes many times as expensive. Neither this method nor
   * {@link remove} may be called while it runs.
   * @param isThorough - Rewrites every pack that has a removed member.
   */
  async compact(isThorough: boolean, signal: AbortSignal): Promise<void> {
    let extraCount = 0;
    const due = [...this.#dirty].filter(
      ([{ list }, { ids }]) =>
        isThorough || 2 * ids.size >= list[0].length || extraCount++ < maxExtraRewrites,
    );
    const failures: unknown[] = [];
    await forEachPack(due, async ([pack, dirty]) => {
      if (signal.aborted) return;
      const rewrite = this.#folders.commit(this.#folder, () => this.#rewrite(pack, dirty.ids));
      pack.rewrite = rewrite.then(
        () => this.#dirty.delete(pack),
        (error: unknown) => {
          failures.push(error);
          // A pack that keeps failing moves to the end, so that it does not delay the others.
          this.#dirty.delete(pack);
          this.#dirty.set(pack, dirty);
        },
      );
      await pack.rewrite;
    });
    if (failures.length > 0) throw failures[0];
  }

  async removeUnreadable(): Promise<void> {
    for (const path of this.unreadable) {
      await this.#folders.commit(this.#folder, () => this.#unlink(path));
      this.unreadable.delete(path);
    }
  }

  #add(path: string, list: PackList): void {
    const packs = [{ path, list, rewrite: undefined }];
    for (const id of list[0]) this.#packs.set(id, this.#packs.get(id)?.concat(packs) ?? packs);
  }

  async #rewrite(pack: Pack, removed: ReadonlySet<string>): Promise<void> {
    const kept = listMembers(pack.list).filter(({ id }) => !removed.has(id));
    const bytes = new Uint8Array(kept.at(-1)?.end ?? 0);
    if (kept.length === 0) {
      await this.#unlink(pack.path);
      pack.list = [[], []];
      return;
    }
    const read = async (file: File): Promise<void> => {
      if ((await file.read(bytes, 0).catch(ignoreBadSector)) !== null) return;
      // The error may be temporary, so only a member with a repaired copy of its own is given up.
      bytes.fill(0);
      for (const { id, start, end } of kept)
        if (!this.#copies.has(id)) await file.read(bytes.subarray(start, end), start);
    };
    // The members of a missing or short pack become zeros, which their next read finds damaged.
    await this.#withPack(pack.path, read).catch(ifMissing(undefined));
    const members = kept.map(({ id, start, end }) => ({ id, bytes: bytes.subarray(start, end) }));
    await this.#replace(pack.path, members);
    pack.list = toList(members);
  }

  async #replace(path: string, members: readonly PackMember[]): Promise<void> {
    const json = Buffer.from(JSON.stringify(toList(members)));
    const frame = new Uint8Array(frameBytes);
    writeU32(frame, 0, json.length);
    writeU32(frame, 4, crc32(json));
    const parts = [frame, json, ...members.map(({ bytes }) => bytes), json, frame];
    const temporary = `${path}.tmp`;
    try {
      const file = await this.#fileSystem.open(temporary, { mode: "create", durableWrites: true });
      await file.write(parts, 0).finally(() => file.close());
      await this.#fileSystem.rename(temporary, path);
      const size = parts.reduce((sum, { length }) => sum + length, 0);
      this.#setSize(path, size);
    } catch (error) {
      await this.#unlink(temporary).catch(() => this.unreadable.add(temporary));
      throw error;
    }
  }

  async #withPack<Result>(path: string, use: (file: File) => Promise<Result>): Promise<Result> {
    const file = await this.#fileSystem.open(path, { mode: "read" });
    return use(file).finally(() => file.close().catch(ignore));
  }

  /** Concurrent reads share a file descriptor, which the last one closes. */
  async #withSharedPack<Result>(
    { path, list }: Pack,
    use: (file: File) => Promise<Result>,
  ): Promise<Result> {
    const open = () => ({ file: this.#fileSystem.open(path, { mode: "read" }), readers: 0 });
    const opened = this.#opened.getOrInsertComputed(list, open);
    opened.readers++;
    try {
      return await use(await opened.file);
    } finally {
      if (--opened.readers === 0) {
        this.#opened.delete(list);
        await opened.file.then((file) => file.close()).catch(ignore);
      }
    }
  }

  async #unlink(path: string): Promise<void> {
    await this.#fileSystem.remove(path).catch(ifMissing(undefined));
    this.#setSize(path, 0);
    this.#sizes.delete(path);
  }

  #setSize(path: string, bytes: number): void {
    this.#bytes += bytes - (this.#sizes.get(path) ?? 0);
    this.#sizes.set(path, bytes);
  }
}

const frameBytes = 8;

const toList = (members: readonly PackMember[]): PackList => [
  members.map(({ id }) => id),
  members.map(({ bytes }) => bytes.length),
];

const firstOffsets = new WeakMap<PackList, number>();

/** Returns the offset of the first member, which follows the list's JSON. */
const locateFirst = (list: PackList): number =>
  firstOffsets.getOrInsertComputed(list, () => frameBytes + JSON.stringify(list).length);

function locateMember(list: PackList, id: string): number {
  const [ids, sizes] = list;
  let start = locateFirst(list);
  for (let at = ids.indexOf(id) - 1; at >= 0; at--) start += sizes[at] as number;
  return start;
}

function listMembers(list: PackList): Place[] {
  const [ids, sizes] = list;
  let end = locateFirst(list);
  return ids.map((id, at) => {
    const start = end;
    end += sizes[at] as number;
    return { id, start, end };
  });
}

/** Reads members in ascending order, with one call for those that are close together. */
async function readMembers(pack: File, places: readonly Place[]): Promise<PackMember[]> {
  const members: PackMember[] = [];
  let first = 0;
  for (const [at, { end }] of places.entries()) {
    if ((places[at + 1]?.start ?? Infinity) - end <= maxSkippedBytes) continue;
    const { start } = places[first] as Place;
    // The end of a short pack stays zero, because the bytes may be sent to another member.
    const bytes = new Uint8Array(end - start);
    await pack.read(bytes, start);
    for (const one of places.slice(first, at + 1))
      members.push({ id: one.id, bytes: bytes.subarray(one.start - start, one.end - start) });
    first = at + 1;
  }
  return members;
}

/** Returns the first intact one of a pack's two lists, or null. */
async function readList(pack: File, size: number): Promise<PackList | null> {
  const readOne = async (isFirst: boolean): Promise<PackList | null> => {
    const frame = new Uint8Array(frameBytes);
    await pack.read(frame, isFirst ? 0 : Math.max(0, size - frameBytes));
    const length = readU32(frame, 0);
    if (length === 0 || frameBytes + length > size) return null;
    const json = Buffer.alloc(length);
    await pack.read(json, isFirst ? frameBytes : size - frameBytes - length);
    return crc32(json) === readU32(frame, 4) ? (JSON.parse(json.toString()) as PackList) : null;
  };
  return (await readOne(true).catch(ignoreBadSector)) ?? readOne(false);
}

/** Rejects with the first failure, but only when no call is running. */
async function forEachPack<Item>(items: Iterable<Item>, run: (item: Item) => Promise<void>) {
  const queue = Iterator.from(items);
  const work = async (): Promise<void> => {
    for (const item of queue) await run(item);
  };
  const workers = Array.from({ length: maxConcurrentPacks }, work);
  await Promise.allSettled(workers);
  await Promise.all(workers);
}
