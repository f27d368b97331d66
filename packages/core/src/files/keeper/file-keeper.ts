import {
  concatBytes,
  copyBytes,
  getErrorCode,
  PendingWork,
  Semaphore,
  settlesWithin,
  sleep,
} from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { packVersion } from "../../protocol/envelope.ts";
import {
  type FileContent,
  type FileRecord,
  getMaxLoggedBytes,
  getStageIndex,
  toFileInfo,
} from "../../protocol/file-entry.ts";
import {
  freeEach,
  type HoldRequest,
  type HoldState,
  holdsAllMethod,
} from "../../protocol/file-methods.ts";
import { maxInlineBytes } from "../../protocol/put-source.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import type { CatalogChange, FileCatalog } from "../../replication/file-catalog.ts";
import { CoreError, closedNodeError, isCoreError } from "../../types/errors.ts";
import type { Feature } from "../../types/feature.ts";
import type { FileInfo, FilesStatus } from "../../types/files.ts";
import { CopyStore } from "../disk/copy-store.ts";
import { PackStore } from "../disk/pack-store.ts";
import type { FilesHost } from "../files-host.ts";
import { CopyCleaner } from "./copy-cleaner.ts";
import { CopyReader } from "./copy-reader.ts";
import { CopySender } from "./copy-sender.ts";
import type { LogRoom } from "./log-room.ts";
import { LoggedFiles } from "./logged-files.ts";
import { type MissingFile, MissingFiles } from "./missing-files.ts";
import { PackFetcher } from "./pack-fetcher.ts";
import { Packer } from "./packer.ts";

/** How long `hold` waits before it responds with its progress. */
export const holdPollMs = 200;
/** A member whose disk is slower than the majority's refuses further holds, and fetches later. */
const maxTransfers = 512;
/** The same for the large files that it is still fetching although their puts have ended. */
const maxLateFetches = 16;
const maxWorkers = 32;
/** Each fetch of a large file buffers a few MiB, so the background runs only a few of them. */
const largeFileBytes = 256 * 1024;
const maxLargeFetches = 3;
/** The put itself sends a staged file to the voters, and no member may have it yet. */
const stagedRounds = 2;
const lostRounds = 10;
const alarmRounds = 60;
/** The files that a comparison of the catalog with the copies checks in one turn. */
const filesPerTurn = 5_000;

interface Transfer {
  readonly stop: AbortController;
  done: Promise<void>;
  bytes: number;
}

const ignore = (): void => undefined;

/**
 * Makes this node's copies follow the catalog: it fetches the missing and damaged ones, and removes
 * the deleted ones. It touches no disk until the cluster has a file.
 *
 * A put may have counted a copy on a disk that this node has lost since. The put staged its file
 * before that, so any later read index covers it. A starting node therefore reports that it is
 * incomplete until it holds every file up to a read index, including the staged ones.
 */
export class FileKeeper implements Feature {
  readonly copies: CopyStore;
  readonly packs: PackStore;
  readonly packer: Packer;
  readonly packFetcher: PackFetcher;
  readonly logRoom: LogRoom;
  readonly cleaner: CopyCleaner;
  readonly reader: CopyReader;
  readonly sender: CopySender;
  /** The tags of the puts that this node is running. */
  readonly claims: Set<string> = new Set();
  /** Aborts when the node closes. */
  readonly closed: AbortSignal;
  readonly #host: FilesHost;
  readonly #catalog: FileCatalog;
  readonly #logged: LoggedFiles;
  readonly #closer = new AbortController();
  /** The changes of the directory, which must end before it is unlocked. */
  readonly #writes = new PendingWork();
  readonly #missing = new MissingFiles();
  /** They stay until a whole copy replaces them, because their other blocks may be the last. */
  readonly #damaged = new Set<string>();
  readonly #transfers = new Map<string, Transfer>();
  readonly #largeFetches = new Semaphore(maxLargeFetches);
  /** The large files that `hold` has begun to fetch, with their sizes. */
  readonly #heldFetches = new Map<string, number>();
  #loading: Promise<void> | null = null;
  #isLoaded = false;
  /** The running comparisons of the catalog with the copies. Meanwhile, any file may be missing. */
  #comparisons = 0;
  /** The node is complete once it holds every file up to this index. Null until a read index. */
  #requiredIndex: Index | null = null;
  #isReadingIndex = false;
  /** What remains of the background's pass through the missing files. */
  #pass: Iterator<MissingFile> | null = null;
  #workers = 0;
  #round = 0;
  #lacksSpace = false;

  constructor(host: FilesHost, logRoom: LogRoom) {
    const { config, fileSystem } = host;
    this.#host = host;
    this.#catalog = host.group.stateMachine.files;
    this.closed = this.#closer.signal;
    const { directory, minFreeBytes } = config;
    this.copies = new CopyStore({ directory, minFreeBytes, fileSystem });
    this.packs = new PackStore(this.copies);
    this.packer = new Packer(host, this);
    this.packFetcher = new PackFetcher(host, this, this.#missing);
    this.logRoom = logRoom;
    this.#logged = new LoggedFiles(host, this);
    this.cleaner = new CopyCleaner(this.#catalog, this.copies, this.packs);
    this.reader = new CopyReader(host, this);
    this.sender = new CopySender(host);
    this.#catalog.subscribe((change) => this.#onChange(change));
    if (this.#catalog.index > 0) void this.#catchUp();
  }

  /** Resolves once the copies on the disk are known. */
  load(): Promise<void> {
    this.#loading ??= this.track(async () => {
      await this.copies.load();
      await this.packs.load();
      for (const path of this.packs.unreadable)
        this.#host.logger.warn({ path }, "A pack of small files is damaged");
      this.#isLoaded = true;
      await this.#reconcile();
      void this.reader.scrub();
    }).catch((error: unknown) => {
      this.#loading = null;
      throw error;
    });
    return this.#loading;
  }

  /** Runs work that changes the directory. It must end soon after {@link closed} has aborted. */
  async track<Result>(work: () => Promise<Result>): Promise<Result> {
    this.closed.throwIfAborted();
    this.#writes.begin();
    try {
      return await work();
    } finally {
      this.#writes.end();
    }
  }

  close(): Promise<void> {
    this.#closer.abort(closedNodeError());
    for (const { stop } of this.#transfers.values()) stop.abort(closedNodeError());
    this.packer.close();
    return this.#writes.waitUntilIdle();
  }

  /** Returns the size of the copies, packs and temporary files. Call it about once a second. */
  async measureDisk(): Promise<number> {
    return (await this.copies.measure((id) => this.#catalog.get(id)?.size)) + this.packs.bytes;
  }

  /** Whether the file has a durable copy or is in a pack. It may be damaged. */
  hasCopy(id: string): boolean {
    return this.copies.has(id) || this.packs.has(id);
  }

  /**
   * Reads a small file that has no copy of its own from its pack, or else from its log entry. The
   * caller owns the result.
   * @returns Undefined if this node has neither.
   * @throws {CoreError} `FILE_LOST` if the pack is damaged, or `UNAVAILABLE`.
   */
  async readSmall(file: FileContent): Promise<Uint8Array | undefined> {
    const { id } = file;
    try {
      const logged = this.packs.has(id) ? undefined : await this.#logged.read(file);
      if (logged !== undefined) return copyBytes(logged);
      // The file may have been saved, and the log compacted, during that read.
      return this.packs.has(id) ? await this.packs.read(file) : undefined;
    } catch (cause) {
      // A process without free file descriptors says nothing about the pack.
      if (!this.packs.has(id) || ["EMFILE", "ENFILE"].includes(getErrorCode(cause) as string))
        throw new CoreError("OCTOPII_UNAVAILABLE", "It cannot read its disk now.", { cause });
      this.onDamage(id, cause);
      throw new CoreError("OCTOPII_CORE_FILE_LOST", "Its copy is damaged.");
    }
  }

  /** Call it when a copy has become durable. */
  onStored(id: string): void {
    this.#damaged.delete(id);
    this.#missing.delete(id);
    this.#catalog.unsaved.delete(id);
    this.cleaner.review(id);
  }

  /**
   * Returns a check for a purge. That returns why the content of a file which was deleted up to
   * `index` may still be in the folder of the copies, or null.
   */
  findDeletedContent(index: Index): () => string | null {
    const catalog = this.#catalog;
    let written = [...this.#transfers.keys(), ...this.packer.ids, ...this.#logged.unconfirmed];
    // The cleaner records when it learns of a deleted copy, which may be later than the deletion.
    let knownIndex = Math.max(index, catalog.index);
    return () => {
      this.cleaner.isUrgent = true;
      if (written.length > 0 || this.#comparisons > 0) knownIndex = Math.max(index, catalog.index);
      written = written.filter((id) => {
        if (this.#logged.unconfirmed.has(id)) return true;
        return catalog.isGone(id) && (this.#transfers.has(id) || this.packer.peek(id));
      });
      if (this.packs.unreadable.size > 0)
        return 'a damaged pack may contain a deleted file, and stays until this node lacks no file. See "octopii files missing"';
      if (written.length === 0 && this.#comparisons === 0 && this.cleaner.isClean(knownIndex))
        return null;
      return "a deleted file is still on the disk, because it is being read or its removal has failed. Check the log, and retry";
    };
  }

  /** Handles `holdMethod`. */
  async hold(file: HoldRequest): Promise<HoldState> {
    const { config, scheduler, group } = this.#host;
    if (!this.#isLoaded) await this.load();
    if (this.#transfers.size >= maxTransfers && !this.#transfers.has(file.id))
      throw new CoreError("OCTOPII_BUSY", `Node ${config.id} is storing too many files.`);
    const isLarge = file.bytes === undefined || file.size > maxInlineBytes;
    const isNew = isLarge && !this.#transfers.has(file.id) && !this.#holds(file.id);
    const backlogBytes = isNew ? this.#findBacklog() : null;
    if (backlogBytes !== null) {
      await sleep(scheduler, holdPollMs, this.closed);
      return { bytes: 0, isDurable: false, backlogBytes };
    }
    const fetching = this.#fetch(file);
    if (isNew) {
      this.#heldFetches.set(file.id, file.size);
      fetching.finally(() => this.#heldFetches.delete(file.id)).catch(ignore);
    }
    await settlesWithin(fetching, holdPollMs, scheduler);
    // This directory may be a stand-in for the voter's, which would be healthy without the file.
    if (group.raft.isRecovering)
      throw new CoreError("OCTOPII_UNAVAILABLE", `The directory of node ${config.id} has no vote.`);
    if (this.#holds(file.id)) return { bytes: file.size, isDurable: true };
    return { bytes: this.#transfers.get(file.id)?.bytes ?? 0, isDurable: false };
  }

  /**
   * Returns the bytes that this member lacks for puts that have ended, or null if it is keeping up.
   * Each node limits its running puts, so only those fetches could pile up behind a slow disk.
   */
  #findBacklog(): number | null {
    let count = 0;
    let bytes = 0;
    for (const [id, size] of this.#heldFetches) {
      if (this.#catalog.isStaged(id) || getStageIndex(id) > this.#catalog.index) continue;
      count++;
      bytes += size - (this.#transfers.get(id)?.bytes ?? 0);
    }
    return count < maxLateFetches ? null : bytes;
  }

  /** Makes the bytes that `copies.receive` has stored the copy of a staged file. */
  async adopt({ id }: FileContent): Promise<void> {
    while (this.#transfers.has(id)) await this.#transfers.get(id)?.done.catch(ignore);
    await this.#store(id, () => this.copies.adopt(id));
  }

  /** Whether a member has applied `index`, and holds every file that was staged up to it. */
  async holdsAll(member: NodeId, index: Index, limits: AttemptLimits): Promise<boolean> {
    const { group, memberCalls } = this.#host;
    if (member !== this.#host.config.id)
      return memberCalls.callNow(member, holdsAllMethod, index, limits);
    await this.load();
    return group.raft.status().appliedIndex >= index && this.#holdsUpTo(index);
  }

  /** Returns undefined while the cluster has had no file, as far as this node knows. */
  status(): FilesStatus | undefined {
    const { index, count, bytes } = this.#catalog;
    if (index === 0) return undefined;
    const missing = this.#missing;
    let missingBytes = missing.bytes;
    for (const [id, transfer] of this.#transfers)
      if (missing.has(id)) missingBytes -= transfer.bytes;
    const isComplete = this.#requiredIndex !== null && this.#holdsUpTo(this.#requiredIndex);
    const lostCount = missing.lost.size;
    return { count, bytes, missingCount: missing.size, missingBytes, lostCount, isComplete };
  }

  /** Whether no member could deliver a file, although all responded. */
  isLost(id: string): boolean {
    return this.#missing.lost.has(id);
  }

  /** Lists published files of which this node has no intact copy, the lost ones first. */
  listMissing(limit: number): (FileInfo & { readonly isLost: boolean })[] {
    const { lost } = this.#missing;
    return Iterator.from(this.#missing.listLostFirst())
      .filter(({ id }) => !this.#catalog.isStaged(id))
      .take(limit)
      .map((file) => ({ ...toFileInfo(file), isLost: lost.has(file.id) }))
      .toArray();
  }

  runRound(): void {
    if (this.closed.aborted || (this.#catalog.index === 0 && this.#loading === null)) return;
    this.#round++;
    if (this.#requiredIndex === null) void this.#catchUp();
    else this.#startWorkers();
    // A low disk blocks the cluster's commands, which is worse than a backup without deleted files.
    if (this.#host.group.alarms.get("diskLow")) this.copies.space.isShort = true;
    this.track(() => this.#cleanUp()).catch((error: unknown) =>
      this.#host.logger.warn({ error }, "Failed to remove a deleted file"),
    );
    this.#updateAlarm();
  }

  async #cleanUp(): Promise<void> {
    const { raft, stateMachine } = this.#host.group;
    const { unconfirmed } = this.#logged;
    for (const id of unconfirmed) {
      if (stateMachine.rebuilder.isRestoring || this.packer.peek(id) !== undefined) break;
      if (getStageIndex(id) > raft.status().appliedIndex) break;
      unconfirmed.delete(id);
      this.cleaner.review(id, true);
    }
    // An unreadable pack may have the last copy of a missing file, which an expert could rescue.
    try {
      if (this.packs.unreadable.size > 0 && this.status()?.isComplete)
        await this.packs.removeUnreadable();
    } finally {
      await this.cleaner.run(this.closed);
    }
  }

  #holds(id: string): boolean {
    return this.hasCopy(id) && !this.#damaged.has(id);
  }

  #holdsUpTo(index: Index): boolean {
    return this.#comparisons === 0 && !this.#missing.hasAnyUpTo(index);
  }

  /** Fetching waits for the read index, because a replay passes files that are long deleted. */
  async #catchUp(): Promise<void> {
    if (this.#isReadingIndex) return;
    this.#isReadingIndex = true;
    const { config, group, logger } = this.#host;
    try {
      await this.load();
      const timeoutMs = config.electionTimeoutMs;
      this.#requiredIndex = await group.raft.readIndex({ timeoutMs });
      this.#startWorkers();
    } catch (error) {
      if (!this.#isLoaded && !this.closed.aborted)
        logger.warn({ error }, "Failed to list the copies of files");
    }
    this.#isReadingIndex = false;
  }

  #onChange(change: CatalogChange): void {
    if (this.#requiredIndex === null && this.#round === 0) void this.#catchUp();
    if (!this.#isLoaded) return;
    if (change.type === "restored") return void this.#reconcile();
    const { file } = change;
    if (change.type === "removed") return this.#forget(file.id);
    const bytes = change.type === "published" ? change.bytes : undefined;
    this.#require(file);
    // If the packer is full or fails, the background reads the file from the log.
    if (bytes === undefined || this.hasCopy(file.id) || this.packer.isFull) return;
    this.packer.add(file, bytes, "later").catch(() => this.logRoom.report());
  }

  /** Compares the catalog with the copies. `#onChange` handles the entries applied meanwhile. */
  async #reconcile(): Promise<void> {
    this.#comparisons++;
    let count = 0;
    for (const _step of this.#compare()) {
      if (++count % filesPerTurn !== 0) continue;
      await sleep(this.#host.scheduler, 0, this.closed);
      if (this.closed.aborted) return;
    }
    this.#comparisons--;
  }

  /** Yields after each file. */
  *#compare(): Generator<void> {
    const { staged, published } = this.#catalog.view();
    for (const { file } of this.#missing.values()) {
      if (this.#catalog.isGone(file.id)) this.#forget(file.id);
      yield;
    }
    for (const files of [staged, published])
      for (const file of files) {
        if (!this.#missing.has(file.id) && !this.#catalog.isGone(file.id)) this.#require(file);
        yield;
      }
    for (const ids of [this.copies.ids, this.packs.ids])
      for (const id of ids) {
        this.cleaner.review(id);
        yield;
      }
  }

  #require(file: FileRecord): void {
    if (this.#holds(file.id)) return void this.#catalog.unsaved.delete(file.id);
    const dueRound = this.#round + (this.#catalog.isStaged(file.id) ? stagedRounds : 0);
    this.#missing.add({ file, sinceRound: this.#round, dueRound });
  }

  #forget(id: string): void {
    this.#missing.delete(id);
    this.#damaged.delete(id);
    this.#transfers.get(id)?.stop.abort(createGoneError());
    this.cleaner.review(id);
  }

  /** Call it when a copy cannot be read. */
  onDamage(id: string, error: unknown): void {
    const file = this.#catalog.get(id);
    if (file === undefined || this.#damaged.has(id)) return;
    this.#host.logger.warn({ id, error }, "A copy of a file is damaged");
    this.#damaged.add(id);
    this.#require(file);
    // A put may have counted this copy.
    if (this.#requiredIndex !== null)
      this.#requiredIndex = Math.max(this.#requiredIndex, getStageIndex(id));
  }

  /** Resolves once this node holds the file. */
  async #fetch(file: HoldRequest): Promise<void> {
    if (this.#holds(file.id)) return;
    if (this.#catalog.isGone(file.id)) throw createGoneError();
    const queued = this.packer.peek(file.id);
    if (queued !== undefined) return this.packer.add(file, queued, "later");
    if (this.mayPack(file)) return this.#fetchIntoPack(file);
    await (this.#transfers.get(file.id)?.done ??
      this.#store(file.id, (transfer) => {
        const { signal } = transfer.stop;
        const chunks =
          file.bytes === undefined ? freeEach(this.reader.read(file, { signal })) : [file.bytes];
        const onBytes = (bytes: number): number => (transfer.bytes = bytes);
        return this.copies.write(file, chunks, { signal, onBytes });
      }));
  }

  /** The repair of a damaged copy is never packed, so that it takes precedence over that copy. */
  mayPack({ id, size }: HoldRequest): boolean {
    const version = this.#host.group.addressBook.version.current;
    if (size > getMaxLoggedBytes(version) || this.hasCopy(id) || this.#transfers.has(id))
      return false;
    const isPublished = this.#catalog.get(id) !== undefined && !this.#catalog.isStaged(id);
    return isPublished && version >= packVersion;
  }

  async #fetchIntoPack(file: HoldRequest): Promise<void> {
    const bytes = concatBytes(await Array.fromAsync(this.reader.read(file)));
    if (this.hasCopy(file.id) || this.#transfers.has(file.id)) return;
    await this.packer.add(file, bytes, "now").catch((error: unknown) => {
      this.logRoom.report();
      throw error;
    });
  }

  #store(id: string, write: (transfer: Transfer) => Promise<void>): Promise<void> {
    const transfer: Transfer = { stop: new AbortController(), bytes: 0, done: Promise.resolve() };
    this.#transfers.set(id, transfer);
    transfer.done = this.track(async () => {
      await write(transfer);
      this.onStored(id);
    }).finally(() => this.#transfers.delete(id));
    return transfer.done;
  }

  #startWorkers(): void {
    this.#pass ??= this.#missing.values();
    const count = Math.min(maxWorkers - this.#workers, this.#missing.size);
    for (let started = 0; started < count; started++) void this.#work();
  }

  /** A worker ends at a failure, so that an outage costs a few attempts in a round. */
  async #work(): Promise<void> {
    this.#workers++;
    while (!this.closed.aborted) {
      const missing = this.#pass?.next().value as MissingFile | undefined;
      if (missing === undefined) {
        this.#pass = null;
        break;
      }
      if (missing.dueRound <= this.#round && !(await this.#fetchMissing(missing))) break;
    }
    this.#workers--;
  }

  async #fetchMissing(missing: MissingFile): Promise<boolean> {
    const { file } = missing;
    const isLarge = file.size > largeFileBytes;
    missing.dueRound = Infinity;
    try {
      await this.packFetcher.prefetch(missing);
      if (isLarge) await this.#largeFetches.acquire(this.closed);
      await this.#fetch(file).finally(() => isLarge && this.#largeFetches.release());
      this.#lacksSpace = false;
      return true;
    } catch (error) {
      this.#host.logger.debug({ id: file.id, error }, "Failed to fetch a file");
      this.#lacksSpace ||= isCoreError(error, "OCTOPII_NO_SPACE");
      const isLost = isCoreError(error, "OCTOPII_CORE_FILE_LOST") && (await this.#isLive(file));
      if (isLost && this.#missing.has(file.id)) this.#missing.lost.add(file.id);
      missing.dueRound = this.#round + (isLost ? lostRounds : 1);
      return isLost;
    }
  }

  /** The others may lack a file because it is only staged, or because they have deleted it. */
  async #isLive({ id, name }: FileRecord): Promise<boolean> {
    if (this.#catalog.isStaged(id)) return false;
    const timeoutMs = this.#host.config.electionTimeoutMs;
    const isPublished = (): boolean => this.#catalog.find(name)?.id === id;
    return this.#host.group.raft.readIndex({ timeoutMs }).then(isPublished, () => false);
  }

  #updateAlarm(): void {
    const { alarms } = this.#host.group;
    for (const { file, sinceRound } of this.#missing.values()) {
      if (this.#round - sinceRound < alarmRounds) break;
      if (this.#catalog.isStaged(file.id)) continue;
      let remedy = "It is fetching them. If it makes no progress, start the members that are down.";
      if (this.#lacksSpace) remedy = "Its disk has no room for them. Add space, or delete files.";
      if (this.#missing.lost.size > 0)
        remedy = 'No member has some. Put those in "octopii files missing" again, or delete them.';
      const message = `Node ${this.#host.config.id} has lacked files for a minute. ${remedy}`;
      return alarms.raise({ type: "filesMissing", message });
    }
    alarms.clear("filesMissing");
  }
}

const createGoneError = (): CoreError =>
  new CoreError("OCTOPII_UNAVAILABLE", "The file has been dropped or deleted.");
