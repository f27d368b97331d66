import { concatBytes, orAborted, sleep } from "@octopii/common";
import type { BackedUpNode, BackupMoment } from "@octopii/core/embedding";
import type { AppliedMoments } from "./applied-moments.js";
import {
  encodeLog,
  getHistoryName,
  HistoryObjects,
  hashEntry,
  listHistories,
  measureEntry,
  partBytes,
  type SnapshotObject,
  type TimedEntry,
} from "./backup-objects.js";
import { openDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { describeSuperseded } from "./prepare-backup.js";
import { pruneBackup } from "./prune-backup.js";

const stepMs = 100;
const maxRetryDelayMs = 30_000;
/** How often an idle cluster checks whether a restored node has taken over. */
const supersededCheckMs = 10_000;
/** How often the destination is checked for lost objects, and pruned. */
const maxPruneIntervalMs = 600_000;
/** A changed state gets a new snapshot this often, so that old objects can expire. */
const maxSnapshotAgeMs = 24 * 3_600_000;
/** A restore replays at most about this much log, or as much as its snapshot has. */
const minLogBytesPerSnapshot = 256 * 1024 * 1024;

/** Uploads the log and the snapshots during one term of this node's leadership. */
export class BackupUploader {
  /** Makes entries be uploaded without the usual delay. */
  isUrgent = false;
  readonly #node: BackedUpNode;
  readonly #options: BackupConfig;
  readonly #moments: AppliedMoments;
  readonly #signal: AbortSignal;
  /** The last error of each step that is being retried. */
  readonly #failures = new Map<string, unknown>();
  #objects!: HistoryObjects;
  #snapshots: SnapshotObject[] = [];
  /** The moment that the next log object follows. Null while that needs a new snapshot. */
  #position: BackupMoment | null = null;
  #logBytesSinceSnapshot = 0;
  #isListed = false;
  #checkedAt = -Infinity;
  #prunedAt = -Infinity;
  /** When the last upload of the log began. */
  #uploadedAt = -Infinity;
  /** The snapshot that this uploader has taken and not uploaded yet, or 0. */
  #takenIndex = 0;
  /** A snapshot that has all of its parts. Its marker may exist too, if the response was lost. */
  #unmarked: SnapshotObject | undefined;
  /** The cluster's time at the first pruning, and the monotonic time then. */
  #firstPruning: { readonly time: number; readonly at: number } | undefined;

  constructor(
    node: BackedUpNode,
    options: BackupConfig,
    moments: AppliedMoments,
    signal: AbortSignal,
  ) {
    this.#node = node;
    this.#options = options;
    this.#moments = moments;
    this.#signal = signal;
  }

  /** Why the backup cannot advance; undefined if it can. */
  get failure(): unknown {
    return this.#failures.values().next().value;
  }

  /** Resolves after the signal has aborted. A large snapshot does not delay the log. */
  async run(): Promise<void> {
    await this.#repeat("open", () => this.#open());
    await Promise.all([
      this.#repeat("log", () => this.#uploadLog()),
      this.#repeat("snapshot", () => this.#uploadSnapshot()),
      this.#repeat("prune", () => this.#prune()),
    ]);
  }

  /** Runs a step until it returns true, with a growing delay after each error. */
  async #repeat(name: string, step: () => Promise<boolean> | Promise<void>): Promise<void> {
    const { polls, logger } = this.#node.dependencies;
    for (let failures = 0; !this.#signal.aborted; ) {
      try {
        const isDone = await step();
        failures = 0;
        this.#failures.delete(name);
        if (isDone === true) return;
      } catch (error) {
        if (this.#signal.aborted) return;
        logger.warn({ error, step: name }, "Backup step failed; retrying");
        // A single failure is common with remote storage, and is no reason for an alarm.
        if (++failures > 1) this.#failures.set(name, error);
      }
      await sleep(polls, Math.min(stepMs * 3 ** failures, maxRetryDelayMs), this.#signal);
    }
  }

  /** Finds the end of the backup. Returns false while this node has not applied that far. */
  async #open(): Promise<boolean> {
    const { fileSystem, random, scheduler } = this.#node.dependencies;
    const expectSpace = (directory: string, bytes: number): Promise<void> =>
      this.#node.expectSpace(directory, bytes);
    const dependencies = { fileSystem, random, scheduler, expectSpace };
    const destination = await openDestination(this.#options, dependencies, this.#signal);
    this.#objects = new HistoryObjects(destination, this.#node.clusterId);
    await this.#expectCurrent();
    this.#snapshots = await this.#objects.listSnapshots();
    const newest = this.#snapshots.at(-1);
    const { compactedIndex } = this.#node.status();
    // The log may end before the newest snapshot, but not usefully before this node's log starts.
    const from = Math.min(newest?.index ?? 0, compactedIndex);
    const last = await this.#objects.findLastLog(from);
    const end = Math.max(last?.index ?? 0, newest?.index ?? 0);
    const { lastIndex, appliedIndex } = this.#node.status();
    if (end <= lastIndex && end > appliedIndex) return false;
    if (end > lastIndex) return this.#refuseFork(end);
    for (const object of [last, newest]) {
      const hash = object?.lastHash ? await this.#hashEntryAt(object.index) : 0;
      if (hash !== 0 && hash !== object?.lastHash) return this.#refuseFork(end);
    }
    this.#continueAfter(newest === undefined ? undefined : last);
    return true;
  }

  /** Returns 0 if the entry has been compacted. */
  async #hashEntryAt(index: number): Promise<number> {
    const [entry] = await this.#node.readEntries(index, index);
    return entry === undefined ? 0 : hashEntry(entry);
  }

  /** Uploads nothing for the rest of the term, because a longer log would hide the conflict. */
  async #refuseFork(index: number): Promise<true> {
    const message = `the backup has entries up to ${index} that this cluster's log lacks, so a data directory was rolled back or copied. Restore the backup, or keep this state with "octopii recover", which starts a new history`;
    this.#failures.set("fork", new Error(message));
    await orAborted(new Promise(() => undefined), this.#signal).catch(() => undefined);
    return true;
  }

  /** Continues at `last` if the log still has the next entry, and otherwise at a later snapshot. */
  #continueAfter(last: BackupMoment | undefined): void {
    const { compactedIndex } = this.#node.status();
    const later = this.#snapshots.filter(({ index }) => index > (last?.index ?? 0));
    const ends = last === undefined ? later : [last, ...later];
    this.#position = ends.find(({ index }) => index >= compactedIndex) ?? null;
    this.#node.position = this.#position ?? ends.at(-1) ?? null;
    if (ends.length > 0 && this.#position !== ends[0])
      this.#node.dependencies.logger.warn(
        { after: ends[0], compactedIndex },
        "The backup has a gap, because the log was compacted before it was uploaded",
      );
  }

  /**
   * A restored node takes over only from an idle one, so the first write after a pause is checked
   * at once.
   * @param writtenAt - When the oldest entry that the backup lacks was applied.
   */
  #isCheckDue(writtenAt: number): boolean {
    const followsPause = writtenAt - this.#uploadedAt >= this.#options.maxLagMs / 2;
    if (followsPause && writtenAt > this.#checkedAt) return true;
    return this.#node.dependencies.clock.now() - this.#checkedAt >= supersededCheckMs;
  }

  /** Stops the node if a restored one has taken over its history. */
  async #expectCurrent(): Promise<void> {
    const { id, dependencies } = this.#node;
    const isSuperseded = await this.#objects.isSuperseded();
    this.#checkedAt = dependencies.clock.now();
    if (!isSuperseded) return;
    const error = new Error(describeSuperseded(id, this.#options));
    this.#node.fail(error);
    throw error;
  }

  async #uploadLog(): Promise<void> {
    const { clock } = this.#node.dependencies;
    const start = this.#position;
    const oldest = start && this.#moments.find(start.index + 1);
    const ageMs = oldest ? clock.now() - oldest.recordedAt : -1;
    const isDue = ageMs >= (this.isUrgent ? 0 : this.#options.maxLagMs / 2);
    if (isDue || this.#isCheckDue(oldest?.recordedAt ?? -Infinity)) await this.#expectCurrent();
    if (!isDue) return;
    this.#uploadedAt = clock.now();
    this.#node.expectConsistentLog();
    const end = this.#moments.lastIndex;
    for (let position = start as BackupMoment; position.index < end; ) {
      const entries = await this.#readEntries(position.index + 1, end);
      const last = entries.at(-1);
      if (last === undefined) return this.#continueAfter(position);
      const moment = this.#moments.describe(last.index);
      const object = { ...moment, firstIndex: position.index + 1, lastHash: hashEntry(last) };
      const name = this.#objects.getLogName(object);
      const bytes = encodeLog(name, entries);
      await this.#objects.destination.put(name, bytes);
      this.#logBytesSinceSnapshot += bytes.length;
      position = this.#position = this.#node.position = moment;
    }
  }

  /** Reads the entries of one object. Returns none if `from` has been compacted. */
  async #readEntries(from: number, to: number): Promise<TimedEntry[]> {
    const entries: TimedEntry[] = [];
    let bytes = 0;
    while (from + entries.length <= to) {
      const read = await this.#node.readEntries(from + entries.length, to);
      if (read.length === 0) break;
      for (const entry of read) {
        const { time } = this.#moments.describe(entry.index);
        entries.push({ ...entry, time, isTimeLate: entry.index <= this.#moments.replayedIndex });
        bytes += measureEntry(entry);
        if (bytes >= partBytes) return entries;
      }
    }
    return entries;
  }

  async #uploadSnapshot(): Promise<void> {
    const { retentionMs } = this.#options;
    const last = this.#snapshots.at(-1);
    if (last !== undefined && !this.#isListed && !this.#failures.has("lost"))
      await this.#publish(last);
    const isLost = this.#failures.has("lost");
    if (this.#moments.lastIndex <= (isLost ? 0 : (last?.index ?? 0))) return;
    const time = this.#node.getClusterTime();
    if (time === null) return;
    // A snapshot that a wrong clock has dated ahead must be replaced too.
    const ageMs = Math.abs(time - (last?.time ?? 0));
    const isNeeded =
      isLost || this.#position === null || ageMs >= Math.min(maxSnapshotAgeMs, retentionMs / 2);
    const isWanted =
      this.#logBytesSinceSnapshot >= Math.max(minLogBytesPerSnapshot, last?.bytes ?? 0) &&
      this.#node.status().snapshotIndex > (last?.index ?? 0);
    if (!isNeeded && !isWanted) return;
    this.#node.expectMajorityState();
    // An older snapshot would look like the newest state until the log has followed. A retry reuses
    // this one, so that a broken destination does not cause a snapshot each time.
    if (isNeeded) this.#takenIndex ||= await this.#node.takeSnapshot(this.#signal);
    const newestIndex = Math.max(this.#takenIndex, this.#node.status().snapshotIndex);
    if (newestIndex > this.#moments.lastIndex) return;
    this.#unmarked ??= await this.#uploadParts(newestIndex);
    const snapshot = this.#unmarked;
    await this.#objects.destination.put(this.#objects.getSnapshotName(snapshot), new Uint8Array(0));
    this.#unmarked = undefined;
    this.#snapshots.push(snapshot);
    this.#logBytesSinceSnapshot = this.#takenIndex = 0;
    if (isLost) this.#failures.delete("lost");
    await this.#publish(snapshot);
    const { index, bytes, isConfirmed } = snapshot;
    this.#node.dependencies.logger.info({ index, bytes, isConfirmed }, "Backup snapshot written");
  }

  async #uploadParts(index: number): Promise<SnapshotObject> {
    const { destination } = this.#objects;
    const moment = this.#moments.describe(index);
    const lastHash = await this.#hashEntryAt(index);
    const { info, chunks } = await this.#node.openSnapshot(moment);
    let snapshot = {
      ...moment,
      nodeId: this.#node.id,
      bytes: info.bytes,
      isConfirmed: false,
      lastHash,
    };
    let pending: Uint8Array[] = [];
    let pendingBytes = 0;
    let parts = 0;
    for await (const chunk of chunks) {
      // The file is open now, so a newer snapshot cannot remove it during the wait.
      if (parts === 0 && pending.length === 0) {
        const isConfirmed = await this.#node.waitForConfirmation(index, this.#signal);
        snapshot = { ...snapshot, isConfirmed };
      }
      pending.push(chunk);
      pendingBytes += chunk.length;
      while (
        pendingBytes >= Math.min(partBytes, info.bytes - parts * partBytes) &&
        pendingBytes > 0
      ) {
        const bytes = concatBytes(pending);
        const name = this.#objects.getPartName(snapshot, parts++);
        await destination.put(name, bytes.subarray(0, partBytes));
        pending = [bytes.subarray(partBytes)];
        pendingBytes = Math.max(0, pendingBytes - partBytes);
      }
    }
    return snapshot;
  }

  /** Lists the history, and continues the log after `snapshot` if it was waiting for one. */
  async #publish(snapshot: SnapshotObject): Promise<void> {
    if (!this.#isListed) await this.#listHistory(snapshot);
    if (this.#position === null) this.#continueAfter(snapshot);
  }

  /** Makes readers find this history, which has a snapshot. */
  async #listHistory({ time }: BackupMoment): Promise<void> {
    const { destination, clusterId } = this.#objects;
    const histories = await listHistories(destination);
    if (!histories.some((one) => one.clusterId === clusterId)) {
      const sequence = (histories.at(-1)?.sequence ?? 0) + 1;
      const { cluster } = this.#node;
      await destination.put(
        getHistoryName({ sequence, time, clusterId, cluster }),
        new Uint8Array(),
      );
    }
    this.#isListed = true;
  }

  async #prune(): Promise<void> {
    const { clock } = this.#node.dependencies;
    const { retentionMs } = this.#options;
    if (clock.now() - this.#prunedAt < Math.min(maxPruneIntervalMs, retentionMs / 10)) return;
    const time = this.#node.getClusterTime();
    if (time === null) return;
    await this.#audit();
    // A clock that steps forward must not delete what the period still covers.
    this.#firstPruning ??= { time, at: clock.now() };
    const latest = this.#firstPruning.time + 1.1 * (clock.now() - this.#firstPruning.at);
    await pruneBackup(this.#objects, Math.min(time, latest) - retentionMs);
    this.#prunedAt = clock.now();
    this.#snapshots.splice(0, this.#snapshots.length - 1);
  }

  /** Checks that a restore would find this history, and reach what has been uploaded. */
  async #audit(): Promise<void> {
    const objects = this.#objects;
    const position = this.#position;
    if (position === null || !this.#isListed) return;
    const newest = (await objects.listWholeSnapshots()).at(-1);
    if (newest === undefined || (await objects.followLog(newest)).index < position.index) {
      this.#failures.set("lost", new Error("objects are missing, so it needs a new snapshot"));
      this.#isListed = false;
      return;
    }
    const { cluster } = this.#node;
    const histories = (await listHistories(objects.destination)).filter(
      (one) => one.cluster === cluster,
    );
    this.#isListed = histories.some(({ clusterId }) => clusterId === objects.clusterId);
    const last = histories.at(-1);
    if (!this.#isListed || last?.clusterId === objects.clusterId)
      return void this.#failures.delete("newer");
    const message = `another cluster of this name has started a newer history. If that was a mistake, stop it and delete ${last?.name}`;
    this.#failures.set("newer", new Error(message));
  }
}
