import { createHash } from "node:crypto";
import type { File, FileLock, FileSystem, OpenOptions } from "@octopii/interfaces";

const sectorBytes = 512;

/** Contents are replaced and never modified, so crash images can share them. */
interface Inode {
  /** What readers see. */
  current: Uint8Array;
  /** What is certain to survive a crash. */
  durable: Uint8Array;
}

/**
 * Memoises the result of a change for each input, since crash images combine the same few changes
 * in many ways.
 */
type Results = Map<Uint8Array, Uint8Array>;

/** A change that a crash may keep or lose. */
type Pending =
  | {
      readonly kind: "write";
      readonly inode: Inode;
      readonly position: number;
      readonly bytes: Uint8Array;
      readonly results: Results;
    }
  | {
      readonly kind: "truncate";
      readonly inode: Inode;
      readonly size: number;
      readonly results: Results;
    }
  | { readonly kind: "link"; readonly path: string; readonly inode: Inode }
  | { readonly kind: "unlink"; readonly path: string }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly inode: Inode };

export type Operation =
  "open" | "write" | "sync" | "truncate" | "rename" | "remove" | "syncDirectory" | "read";

function osError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}

function withWrite(content: Uint8Array, position: number, bytes: Uint8Array): Uint8Array {
  const isLonger = position + bytes.length > content.length;
  const written = isLonger ? withSize(content, position + bytes.length) : content.slice();
  written.set(bytes, position);
  return written;
}

function withSize(content: Uint8Array, size: number): Uint8Array {
  const sized = new Uint8Array(size);
  sized.set(content.subarray(0, size));
  return sized;
}

function changed(
  content: Uint8Array,
  change: Pending & { kind: "write" | "truncate" },
): Uint8Array {
  const known = change.results.get(content);
  if (known !== undefined) return known;
  const result =
    change.kind === "write"
      ? withWrite(content, change.position, change.bytes)
      : withSize(content, change.size);
  change.results.set(content, result);
  return result;
}

const hashes = new WeakMap<Uint8Array, string>();

function hashContent(content: Uint8Array): string {
  let hash = hashes.get(content);
  if (hash === undefined) {
    hash = createHash("sha1").update(content).digest("base64");
    hashes.set(content, hash);
  }
  return hash;
}

/** A seeded random number generator (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/**
 * An in-memory directory. Writes are volatile until the file is synced, and names until the
 * directory is. A write can be torn at a few points. `onIo` is called while each change is still
 * pending.
 */
export class CrashDisk implements FileSystem {
  readonly #names = new Map<string, Inode>();
  readonly #durableNames = new Map<string, Inode>();
  #pending: Pending[] = [];
  readonly #handles = new Set<{ readonly inode: Inode }>();
  #locked = false;
  #confirmed = false;
  readonly #pieces: number;
  onIo: ((operation: Operation, path: string) => Promise<void>) | null = null;
  /**
   * Returns the error that an operation fails with. The operation may already be visible to
   * readers.
   */
  fault: ((operation: Operation, path: string) => Error | null) | null = null;

  /**
   * Counts down to the file or directory fsync that fails. As on some kernels, its data then counts
   * as clean: readers see it, but no later fsync makes it durable.
   */
  syncsUntilFailure: number = Number.POSITIVE_INFINITY;

  constructor(files: ReadonlyMap<string, Uint8Array> = new Map(), pieces = 4) {
    this.#pieces = pieces;
    for (const [path, bytes] of files) this.#put(path, new Uint8Array(bytes));
  }

  #put(path: string, content: Uint8Array): void {
    const inode: Inode = { current: content, durable: content };
    this.#names.set(path, inode);
    this.#durableNames.set(path, inode);
  }

  /** Makes all later writes fail. */
  failWrites(): void {
    this.fault = (operation, path) => (operation === "write" ? osError("EIO", path) : null);
  }

  /** All files as readers see them. */
  files(): Map<string, Uint8Array> {
    return new Map(
      [...this.#names]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([path, inode]) => [path, inode.current.slice()]),
    );
  }

  /** Equal for disks whose visible contents are equal. */
  fingerprint(): string {
    return [...this.#names]
      .map(([path, { current }]) => `${path} ${hashContent(current)}`)
      .sort()
      .join();
  }

  get isLocked(): boolean {
    return this.#locked;
  }

  /**
   * Returns the disk after a process kill without a power failure. Pending changes stay pending.
   */
  afterKill(): CrashDisk {
    const disk = new CrashDisk(new Map(), this.#pieces);
    const copies = new Map<Inode, Inode>();
    const copyInode = (inode: Inode): Inode => {
      const copy = copies.get(inode) ?? { ...inode };
      copies.set(inode, copy);
      return copy;
    };
    for (const [path, inode] of this.#names) disk.#names.set(path, copyInode(inode));
    for (const [path, inode] of this.#durableNames) disk.#durableNames.set(path, copyInode(inode));
    disk.#pending = this.#pending.map((change) =>
      "inode" in change ? { ...change, inode: copyInode(change.inode) } : change,
    );
    return disk;
  }

  /** Overwrites one byte, bypassing the file API. */
  overwrite(path: string, at: number, byte: number): void {
    const inode = this.#inode(path);
    inode.current = inode.current.with(at, byte);
  }

  /**
   * Returns the possible crash images. Tries every combination of up to `most` pending changes;
   * beyond that, all prefixes and `samples` random combinations.
   */
  crashes(random: () => number, most = 6, samples = 48): CrashDisk[] {
    const count = this.#pending.length;
    if (count <= most)
      return Array.from({ length: 2 ** count }, (_, mask) =>
        this.#after((at) => (mask & (1 << at)) !== 0),
      );
    const prefixes = Array.from({ length: count + 1 }, (_, kept) => this.#after((at) => at < kept));
    const mixed = Array.from({ length: samples }, () => this.#after(() => random() < 0.5));
    return [...prefixes, ...mixed];
  }

  #after(keeps: (at: number) => boolean): CrashDisk {
    const names = new Map(this.#durableNames);
    const contents = new Map<Inode, Uint8Array>();
    const getContent = (inode: Inode): Uint8Array => contents.get(inode) ?? inode.durable;
    for (const [at, change] of this.#pending.entries()) {
      if (!keeps(at)) continue;
      if (change.kind === "write" || change.kind === "truncate")
        contents.set(change.inode, changed(getContent(change.inode), change));
      else applyName(names, change);
    }
    const disk = new CrashDisk(new Map(), this.#pieces);
    for (const [path, inode] of names) disk.#put(path, getContent(inode));
    return disk;
  }

  async #io(operation: Operation, path: string): Promise<void> {
    await this.onIo?.(operation, path);
    const error = this.fault?.(operation, path) ?? null;
    if (error !== null) throw error;
  }

  /** An open can still fail until its lock is confirmed, so it must change nothing before then. */
  #checkConfirmed(path: string): void {
    if (this.#locked && !this.#confirmed)
      throw new Error(`${path} is changed under a lock that is not confirmed`);
  }

  #inode(path: string): Inode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw osError("ENOENT", path);
    return inode;
  }

  async open(path: string, options: OpenOptions): Promise<File> {
    if (options.mode !== "read") this.#checkConfirmed(path);
    if (options.mode === "create") {
      if (this.#names.has(path)) throw osError("EEXIST", path);
      const inode: Inode = { current: new Uint8Array(0), durable: new Uint8Array(0) };
      this.#names.set(path, inode);
      this.#pending.push({ kind: "link", path, inode });
    }
    const inode = this.#inode(path);
    await this.#io("open", path);
    return this.#file(inode, path, options);
  }

  #file(inode: Inode, path: string, options: OpenOptions): File {
    const handle = { inode };
    this.#handles.add(handle);
    const check = (writing: boolean): void => {
      if (!this.#handles.has(handle) || (writing && options.mode === "read"))
        throw osError("EBADF", path);
    };
    return {
      write: async (buffers, position) => {
        check(true);
        const bytes = Buffer.concat(buffers);
        inode.current = withWrite(inode.current, position, bytes);
        const parts = this.#torn(inode, position, bytes);
        this.#pending.push(...parts);
        await this.#io("write", path);
        if (options.durableWrites === true) this.#sync(path, (change) => parts.includes(change));
      },
      read: async (buffer, position) => {
        check(false);
        await this.#io("read", path);
        const part = inode.current.subarray(position, position + buffer.length);
        buffer.set(part);
        return part.length;
      },
      sync: async () => {
        check(true);
        await this.#io("sync", path);
        this.#sync(
          path,
          (change) =>
            (change.kind === "write" || change.kind === "truncate") && change.inode === inode,
        );
      },
      truncate: async (size) => {
        check(true);
        inode.current = withSize(inode.current, size);
        this.#pending.push({ kind: "truncate", inode, size, results: new Map() });
        await this.#io("truncate", path);
      },
      stat: () => this.stat(),
      setAttributes: () => this.stat(),
      size: async () => {
        check(false);
        return inode.current.length;
      },
      close: async () => {
        this.#handles.delete(handle);
      },
    };
  }

  /**
   * Splits a write into changes that survive independently. Sectors are atomic, so a write across
   * sectors is split at their boundaries. A write within one sector can only stop early.
   */
  #torn(inode: Inode, position: number, bytes: Uint8Array): Pending[] {
    const createPart = (from: number, to: number | undefined): Pending => {
      const part = bytes.subarray(from, to);
      return { kind: "write", inode, position: position + from, bytes: part, results: new Map() };
    };
    const room = sectorBytes - (position % sectorBytes);
    const unit = bytes.length > room ? sectorBytes : 1;
    // The first tear within a sector splits a frame header. The others are evenly spaced.
    const head = unit === 1 ? 20 : room;
    const size = Math.max(
      16,
      Math.ceil((bytes.length - head) / (this.#pieces - 1) / unit) * unit,
      unit,
    );
    const cuts = [
      0,
      ...Array.from({ length: this.#pieces - 1 }, (_, cut) => head + cut * size),
    ].filter((cut) => cut < bytes.length);
    return cuts.map((cut, at) => createPart(unit === 1 ? 0 : cut, cuts[at + 1]));
  }

  #sync(path: string, isCovered: (change: Pending) => boolean): void {
    if (--this.syncsUntilFailure !== 0) return this.#settle(isCovered);
    this.#pending = this.#pending.filter((change) => !isCovered(change));
    throw osError("EIO", path);
  }

  #settle(isDurable: (change: Pending) => boolean): void {
    const rest: Pending[] = [];
    for (const change of this.#pending) {
      if (!isDurable(change)) rest.push(change);
      else if (change.kind === "write" || change.kind === "truncate")
        change.inode.durable = changed(change.inode.durable, change);
      else applyName(this.#durableNames, change);
    }
    this.#pending = rest;
  }

  /** The log does not use file attributes. */
  stat(): Promise<never> {
    return Promise.reject(osError("ENOSYS", "stat"));
  }

  async readDirectory(directory: string): Promise<string[]> {
    const inside = [...this.#names.keys()]
      .filter((path) => path.startsWith(`${directory}/`))
      .map((path) => path.slice(directory.length + 1));
    return [...new Set(inside.map((path) => path.split("/")[0] ?? path))].sort();
  }

  async rename(from: string, to: string): Promise<void> {
    this.#checkConfirmed(to);
    const inode = this.#inode(from);
    // Windows refuses to replace an open file.
    for (const handle of this.#handles)
      if (handle.inode === this.#names.get(to)) throw osError("EPERM", to);
    this.#names.delete(from);
    this.#names.set(to, inode);
    this.#pending.push({ kind: "rename", from, to, inode });
    await this.#io("rename", to);
  }

  async remove(path: string): Promise<void> {
    this.#checkConfirmed(path);
    this.#inode(path);
    const error = this.fault?.("remove", path) ?? null;
    if (error !== null) throw error;
    this.#names.delete(path);
    this.#pending.push({ kind: "unlink", path });
    await this.onIo?.("remove", path);
  }

  async makeDirectory(): Promise<void> {
    // The only directory always exists.
  }

  async syncDirectory(path: string): Promise<void> {
    await this.#io("syncDirectory", path);
    this.#sync(
      path,
      (change) => change.kind === "link" || change.kind === "unlink" || change.kind === "rename",
    );
  }

  async lock(path: string): Promise<FileLock> {
    if (this.#locked) throw osError("ELOCKED", `${path} is in use by process 1`);
    this.#locked = true;
    this.#confirmed = false;
    return {
      confirm: async () => {
        this.#confirmed = true;
      },
      release: async () => {
        this.#locked = false;
      },
    };
  }
}

function applyName(
  names: Map<string, Inode>,
  change: Pending & { kind: "link" | "unlink" | "rename" },
): void {
  if (change.kind === "link") names.set(change.path, change.inode);
  else if (change.kind === "unlink") names.delete(change.path);
  else {
    if (names.get(change.from) === change.inode) names.delete(change.from);
    names.set(change.to, change.inode);
  }
}
