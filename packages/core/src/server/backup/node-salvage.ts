import { getErrorMessage } from "@octopii/common";
import { type GroupRecoveryInfo, inspectGroup, type SnapshotMetadata } from "@octopii/raft";
import { FileSnapshotStorage, type SalvagedGroup, salvageGroup } from "@octopii/raft/adapters";
import { type LogContents, repairWalrus } from "@octopii/walrus/tools";
import type { DataDirectory } from "../../storage/directory/data-directory.js";
import { readIdentity } from "../../storage/directory/identity-file.js";
import { CoreError } from "../../types/errors.js";
import { createSnapshotStorage, isDamage, type StorageContext } from "../disk/open-storage.js";

/** What a recovery found in damaged or quarantined files. */
export interface SalvageInfo {
  /** The data directory, or the quarantine folder, whose log and snapshot are used. */
  readonly source: string;
  /** The last index that the log is known to have reached. Entries after `lastIndex` are lost. */
  readonly lastWrittenIndex: number;
  /**
   * One sentence for each unreadable region or missing file, which may have held further entries.
   * Omits those that an earlier `octopii wal repair` reported.
   */
  readonly otherLosses: readonly string[];
}

interface Candidate {
  readonly found: GroupRecoveryInfo;
  readonly salvage: SalvageInfo;
}

/** Rebuilds the storage of a stopped node from its damaged or quarantined files. */
export class NodeSalvage {
  readonly #context: StorageContext;
  readonly #directory: DataDirectory;
  /** The highest term in any source, so that the choice of one never lowers the term. */
  #term = 0;

  constructor(context: StorageContext, directory: DataDirectory) {
    this.#context = context;
    this.#directory = directory;
  }

  /** Finds the source with the most recent usable log. Changes nothing. */
  async findBest(): Promise<Candidate> {
    const folders = await this.#directory.quarantine.listUnrepaired();
    const problems: string[] = [];
    let best: Candidate | null = null;
    for (const source of [this.#context.config.directory, ...folders]) {
      if (best !== null && (await this.#isOtherCluster(source))) continue;
      try {
        const candidate = await this.#inspect(source);
        if (best === null || isAhead(candidate.found, best.found)) best = candidate;
      } catch (error) {
        if (folders.length === 0 || !isDamage(error)) throw error;
        problems.push(`In ${source}: ${getErrorMessage(error)}`);
      }
    }
    if (best === null) throw new CoreError("OCTOPII_CORE_LOG_MISSING", problems.join(" "));
    return best;
  }

  /**
   * Replaces the node's log by the usable part of that in `source`, and copies its snapshot. The
   * log comes first, because its new ID keeps the node from starting with half of the data.
   */
  async restore(source: string): Promise<void> {
    await this.#repair(source, false, (log) => this.#select(source, log));
    const snapshot = await this.#findSnapshot(source);
    if (snapshot === null || source === this.#context.config.directory) return;
    const writer = await createSnapshotStorage(this.#context).create(0, snapshot);
    try {
      for await (const chunk of this.#openSnapshots(source).read(0, snapshot.index))
        await writer.write(chunk);
      await writer.commit();
    } finally {
      await writer.abort();
    }
  }

  async #inspect(source: string): Promise<Candidate> {
    let found!: GroupRecoveryInfo;
    let lastWrittenIndex = 0;
    const { otherLosses } = await this.#repair(source, true, async (log) => {
      const group = await this.#select(source, log);
      ({ lastWrittenIndex } = group);
      found = await inspectGroup({
        storage: group.storage,
        snapshots: this.#openSnapshots(source),
      });
      return group;
    });
    return { found, salvage: { source, lastWrittenIndex, otherLosses } };
  }

  #repair(source: string, dryRun: boolean, select: (log: LogContents) => Promise<LogContents>) {
    const { fileSystem, random } = this.#context.dependencies;
    const options = { source: `${source}/log`, dryRun, select };
    return repairWalrus(this.#directory.logPath, options, { fileSystem, random });
  }

  async #select(source: string, log: LogContents): Promise<SalvagedGroup> {
    const group = await salvageGroup(log, await this.#findSnapshot(source), this.#term);
    this.#term = group.currentTerm;
    return group;
  }

  async #findSnapshot(source: string): Promise<SnapshotMetadata | null> {
    const all = await this.#openSnapshots(source).list(0);
    return all.toSorted((a, b) => b.term - a.term || b.index - a.index)[0] ?? null;
  }

  #openSnapshots(source: string): FileSnapshotStorage {
    const { fileSystem, logger } = this.#context.dependencies;
    return new FileSnapshotStorage(`${source}/snapshots`, fileSystem, logger);
  }

  /** The terms and indexes of different clusters cannot be compared. */
  async #isOtherCluster(folder: string): Promise<boolean> {
    const identity = await readIdentity(this.#context.dependencies.fileSystem, folder);
    if (identity === null || identity === "corrupt") return false;
    return identity.clusterId !== this.#directory.state.clusterId;
  }
}

function isAhead(a: GroupRecoveryInfo, b: GroupRecoveryInfo): boolean {
  return (a.lastTerm - b.lastTerm || a.lastIndex - b.lastIndex) > 0;
}
