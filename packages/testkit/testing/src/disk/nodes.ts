import type { FileStats } from "@octopii/interfaces";
import type { SeededRandom } from "../random/seeded-random.ts";
import { applyMutation, type Mutation } from "./mutation.ts";
import { SparseBytes } from "./sparse-bytes.ts";
import { applySurvivingChanges, type SurvivalMode, tearWrite } from "./survival.ts";

/** Above either limit the oldest changes become durable, like kernel writeback. */
const maxPendingChanges = 4096;
const maxPendingBytes = 16 * 1024 * 1024;

/** A file: its cached content, its durable content, and the ordered changes between the two. */
export class FileNode {
  readonly id: number;
  cached: SparseBytes = new SparseBytes();
  durable: SparseBytes = new SparseBytes();
  /** Attributes are durable immediately, and only `setAttributes()` changes the time. */
  permissions = 0o644;
  modifiedAtMs = 0;
  /** Counts the writes, truncations and attribute changes, like a ctime. */
  revision = 0;
  /** Set if the node is a symbolic link. */
  target: string | null = null;
  #pending: Mutation[] = [];
  #pendingBytes = 0;
  /** The total number of changes removed from the pending list. */
  #settled = 0;

  constructor(id: number) {
    this.id = id;
  }

  /** The number of changes made so far. An fsync that starts now covers them. */
  get version(): number {
    return this.#settled + this.#pending.length;
  }

  stat(): FileStats {
    const { id, revision, permissions, modifiedAtMs, cached } = this;
    return {
      isFile: this.target === null,
      isDirectory: false,
      isSymbolicLink: this.target !== null,
      size: cached.size,
      permissions,
      modifiedAtMs,
      version: `${id}:${revision}`,
    };
  }

  /** Applies a change to the page cache. */
  change(mutation: Mutation): void {
    this.revision += 1;
    applyMutation(this.cached, mutation);
    this.#pending.push(mutation);
    if (mutation.kind === "write") this.#pendingBytes += mutation.bytes.length;
    if (this.#pending.length > maxPendingChanges || this.#pendingBytes > maxPendingBytes) {
      this.sync(this.#settled + Math.ceil(this.#pending.length / 2));
    }
  }

  /** Writes durably, like `O_DSYNC`. Earlier writes to other ranges remain unsynced. */
  writeThrough(position: number, bytes: Uint8Array): void {
    this.revision += 1;
    // The journal commits the new size after all earlier truncations.
    this.sync(this.#settled + this.#pending.findLastIndex(({ kind }) => kind === "truncate") + 1);
    this.cached.write(bytes, position);
    this.durable.write(bytes, position);
    // Patch older pending writes, so that their writeback cannot overwrite these bytes.
    for (const older of this.#pending) {
      if (older.kind !== "write") continue;
      const from = Math.max(position, older.position);
      const to = Math.min(position + bytes.length, older.position + older.bytes.length);
      if (from < to)
        older.bytes.set(bytes.subarray(from - position, to - position), from - older.position);
    }
  }

  /** Makes all changes up to `version` durable. */
  sync(version: number): void {
    for (const mutation of this.#take(version)) applyMutation(this.durable, mutation);
  }

  /**
   * Simulates a failed fsync. Each change up to `version` is persisted, torn or lost, and is marked
   * clean in every case. If `keepCache` is true, reads still return the lost changes; otherwise
   * they return the durable content.
   */
  failSync(version: number, keepCache: boolean, random: SeededRandom): void {
    applySurvivingChanges(
      this.durable,
      this.#take(version),
      random.pick(["lose", "prefix", "subset"] as const),
      random,
    );
    if (keepCache) return;
    this.cached = this.durable.clone();
    for (const mutation of this.#pending) applyMutation(this.cached, mutation);
  }

  /** Simulates a failed write. Some of its sectors may still reach the page cache. */
  failWrite(position: number, bytes: Uint8Array, random: SeededRandom): void {
    const image = this.cached.clone();
    tearWrite(image, position, bytes, random);
    const length = Math.max(0, Math.min(bytes.length, image.size - position));
    const torn = new Uint8Array(length);
    image.read(torn, position);
    if (length > 0) this.change({ kind: "write", position, bytes: torn });
  }

  /**
   * Simulates a power failure. Drops the page cache; `mode` selects which unsynced changes survive.
   */
  losePower(mode: SurvivalMode, random: SeededRandom): void {
    applySurvivingChanges(this.durable, this.#take(this.version), mode, random);
    this.cached = this.durable.clone();
  }

  /** Flips the bits of `mask` in both the durable and the cached content. */
  corrupt(offset: number, mask: number): void {
    for (const image of [this.durable, this.cached]) {
      if (offset >= image.size) continue;
      const byte = new Uint8Array(1);
      image.read(byte, offset);
      byte[0] = (byte[0] as number) ^ mask;
      image.write(byte, offset);
    }
  }

  #take(version: number): Mutation[] {
    const taken = this.#pending.splice(0, Math.max(0, version - this.#settled));
    this.#settled += taken.length;
    for (const mutation of taken)
      if (mutation.kind === "write") this.#pendingBytes -= mutation.bytes.length;
    return taken;
  }
}

/** The target of a directory entry. */
export type DiskNode = FileNode | DirectoryNode;

/** A directory: its cached entries and its durable entries. */
export class DirectoryNode {
  readonly id: number;
  permissions = 0o755;
  modifiedAtMs = 0;
  cached: Map<string, DiskNode> = new Map<string, DiskNode>();
  durable: Map<string, DiskNode> = new Map<string, DiskNode>();

  constructor(id: number) {
    this.id = id;
  }
}
