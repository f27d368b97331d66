import { PendingWork, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { type FileRecord, getStageIndex } from "../../protocol/file-entry.ts";
import { holdsAllMethod } from "../../protocol/file-methods.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import type { FileCatalog } from "../../replication/file-catalog.ts";
import { CopyStore } from "../disk/copy-store.ts";
import { PackStore } from "../disk/pack-store.ts";
import type { FilesHost } from "../files-host.ts";
import { CopyCleaner } from "./copy-cleaner.ts";
import { MissingFiles } from "./missing-files.ts";

/** The put itself sends a staged file to the voters, and no member may have it yet. */
const stagedRounds = 2;
/** The files that a comparison of the catalog with the copies checks in one turn. */
const filesPerTurn = 5_000;

interface CopiesObserver {
  onLoaded(): void;
  /** The file has left the catalog. */
  onRemoved(id: string): void;
}

/**
 * Knows which files of the catalog this node holds, and which are missing or damaged.
 *
 * A put may have counted a copy on a disk that this node has lost since. The put staged its file
 * before that, so any later read index covers it. A starting node therefore reports that it is
 * incomplete until it holds every file up to a read index, including the staged ones.
 */
export class LocalCopies {
  readonly copies: CopyStore;
  readonly packs: PackStore;
  readonly cleaner: CopyCleaner;
  readonly missing: MissingFiles = new MissingFiles();
  /** Aborts when the node closes. */
  readonly closed: AbortSignal;
  /** The changes of the directory, which must end before it is unlocked. */
  readonly writes: PendingWork = new PendingWork();
  /** The node is complete once it holds every file up to this index. Null until a read index. */
  requiredIndex: Index | null = null;
  isLoaded = false;
  /** The running comparisons of the catalog with the copies. Meanwhile, any file may be missing. */
  comparisons = 0;
  readonly #host: FilesHost;
  readonly #catalog: FileCatalog;
  readonly #observer: CopiesObserver;
  /** They stay until a whole copy replaces them, because their other blocks may be the last. */
  readonly #damaged = new Set<string>();
  #loading: Promise<void> | null = null;

  constructor(host: FilesHost, closed: AbortSignal, observer: CopiesObserver) {
    const { directory, minFreeBytes } = host.config;
    this.#host = host;
    this.#catalog = host.group.stateMachine.files;
    this.#observer = observer;
    this.closed = closed;
    this.copies = new CopyStore({ directory, minFreeBytes, fileSystem: host.fileSystem });
    this.packs = new PackStore(this.copies);
    this.cleaner = new CopyCleaner(this.#catalog, this.copies, this.packs);
  }

  /** Whether the cluster has had no file, and no call has needed the disk. */
  get isUnused(): boolean {
    return this.#catalog.index === 0 && this.#loading === null;
  }

  get isComplete(): boolean {
    if (this.#catalog.index === 0 || this.requiredIndex === null) return false;
    return this.#holdsUpTo(this.requiredIndex);
  }

  /** Resolves once the copies on the disk are known. */
  load(): Promise<void> {
    this.#loading ??= this.track(async () => {
      await this.copies.load();
      await this.packs.load();
      for (const path of this.packs.unreadable)
        this.#host.logger.warn({ path }, "A pack of small files is damaged");
      this.isLoaded = true;
      await this.reconcile();
      this.#observer.onLoaded();
    }).catch((error: unknown) => {
      this.#loading = null;
      throw error;
    });
    return this.#loading;
  }

  /** Runs work that changes the directory. It must end soon after {@link closed} has aborted. */
  async track<Result>(work: () => Promise<Result>): Promise<Result> {
    this.closed.throwIfAborted();
    this.writes.begin();
    try {
      return await work();
    } finally {
      this.writes.end();
    }
  }

  /** Returns the size of the copies, packs and temporary files. Call it about once a second. */
  async measureDisk(): Promise<number> {
    return (await this.copies.measure((id) => this.#catalog.get(id)?.size)) + this.packs.bytes;
  }

  /** Whether the file has a durable copy or is in a pack. It may be damaged. */
  hasCopy(id: string): boolean {
    return this.copies.has(id) || this.packs.has(id);
  }

  /** Whether the file has a copy that is not known to be damaged. */
  holds(id: string): boolean {
    return this.hasCopy(id) && !this.#damaged.has(id);
  }

  /** Whether a member has applied `index`, and holds every file that was staged up to it. */
  async holdsAll(member: NodeId, index: Index, limits: AttemptLimits): Promise<boolean> {
    const { group, memberCalls } = this.#host;
    if (member !== this.#host.config.id)
      return memberCalls.callNow(member, holdsAllMethod, index, limits);
    await this.load();
    return group.raft.status().appliedIndex >= index && this.#holdsUpTo(index);
  }

  /** Call it when a copy has become durable. */
  onStored(id: string): void {
    this.#damaged.delete(id);
    this.missing.delete(id);
    this.#catalog.unsaved.delete(id);
    this.cleaner.review(id);
  }

  /** Call it when a copy cannot be read. */
  onDamage(id: string, error: unknown): void {
    const file = this.#catalog.get(id);
    if (file === undefined || this.#damaged.has(id)) return;
    this.#host.logger.warn({ id, error }, "A copy of a file is damaged");
    this.#damaged.add(id);
    this.require(file);
    // A put may have counted this copy.
    if (this.requiredIndex !== null)
      this.requiredIndex = Math.max(this.requiredIndex, getStageIndex(id));
  }

  /** Call it when a file enters the catalog. */
  require(file: FileRecord): void {
    if (this.holds(file.id)) return void this.#catalog.unsaved.delete(file.id);
    const dueRound = this.missing.round + (this.#catalog.isStaged(file.id) ? stagedRounds : 0);
    this.missing.add({ file, sinceRound: this.missing.round, dueRound });
  }

  /** Call it when a file leaves the catalog. */
  forget(id: string): void {
    this.missing.delete(id);
    this.#damaged.delete(id);
    this.#observer.onRemoved(id);
    this.cleaner.review(id);
  }

  /** Compares the catalog with the copies. The keeper reports the entries applied meanwhile. */
  async reconcile(): Promise<void> {
    this.comparisons++;
    let count = 0;
    for (const _step of this.#compare()) {
      if (++count % filesPerTurn !== 0) continue;
      await sleep(this.#host.scheduler, 0, this.closed);
      if (this.closed.aborted) return;
    }
    this.comparisons--;
  }

  /** Yields after each file. */
  *#compare(): Generator<void> {
    const { staged, published } = this.#catalog.view();
    for (const { file } of this.missing.values()) {
      if (this.#catalog.isGone(file.id)) this.forget(file.id);
      yield;
    }
    for (const files of [staged, published])
      for (const file of files) {
        if (!this.missing.has(file.id) && !this.#catalog.isGone(file.id)) this.require(file);
        yield;
      }
    for (const ids of [this.copies.ids, this.packs.ids])
      for (const id of ids) {
        this.cleaner.review(id);
        yield;
      }
  }

  #holdsUpTo(index: Index): boolean {
    return this.comparisons === 0 && !this.missing.hasAnyUpTo(index);
  }
}
