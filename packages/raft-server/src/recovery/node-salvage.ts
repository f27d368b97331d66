import { getErrorMessage } from "@octopii/common";
import { type GroupRecoveryInfo, isRaftError } from "@octopii/raft";
import { type LogContents, repairWalrus } from "@octopii/walrus/tools";
import type { DataDirectory } from "../directory/data-directory.ts";
import { readIdentity } from "../directory/identity-file.ts";
import { isDamage } from "../directory/open-log.ts";
import {
  createSnapshotStorage,
  type DirectoryOwner,
  type StorageContext,
} from "../directory/storage-context.ts";
import { logMissingError } from "../errors.ts";
import { memberGroup } from "../storage/member-group.ts";
import { inspectKept } from "./inspect-kept.ts";
import { type SalvagedGroup, type SalvagedGroupInfo, salvageGroup } from "./salvage-group.ts";

/** What a recovery found in damaged or quarantined files. */
export interface SalvageInfo {
  /** The data directory, or the quarantine folder, whose log and snapshot are used. */
  readonly source: string;
  /** The last index that the log is known to have reached. Entries after `lastIndex` are lost. */
  readonly lastWrittenIndex: number;
  /**
   * One sentence for each unreadable region, missing file or unusable folder, which may have held
   * further entries or replaced the last ones. Omits the regions and files that an earlier repair
   * of the WAL reported.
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

  /** Finds the source with the most recent usable log, and shows it to `owner`. Changes nothing. */
  async findBest(owner?: DirectoryOwner): Promise<Candidate> {
    const folders = await this.#directory.quarantine.listUnrepaired();
    const problems: string[] = [];
    let best: Candidate | null = null;
    for (const source of [this.#context.config.directory, ...folders]) {
      if (best !== null && (await this.#isOtherCluster(source))) continue;
      try {
        const candidate = await this.#repair(source, { dryRun: true });
        if (best === null || isAhead(candidate.found, best.found)) best = candidate;
      } catch (error) {
        if (folders.length === 0 || !isDamage(error)) throw error;
        // An empty log, such as the one that a quarantine leaves, is no loss.
        if (isRaftError(error) && error.details.compactedIndex === 0) continue;
        problems.push(`The data in ${source} is unusable: ${getErrorMessage(error)}`);
      }
    }
    if (best === null) {
      const empty = `The log is empty, as are those in ${folders.join(", ")}. Use another survivor, or restore a backup.`;
      throw logMissingError(problems.join(" ") || empty);
    }
    if (owner?.inspectKept) await this.#repair(best.salvage.source, { dryRun: true, owner });
    const otherLosses = [...best.salvage.otherLosses, ...problems];
    return { found: best.found, salvage: { ...best.salvage, otherLosses } };
  }

  /**
   * Replaces the node's log by the usable part of that in `source`, and copies its snapshot. A
   * crash between the two leaves half of the data. The log comes first, because it gets an ID that
   * the directory has not recorded, so a starting node does not take it for intact storage.
   */
  async restore(source: string): Promise<void> {
    const { snapshot } = await this.#repair(source, { dryRun: false });
    if (snapshot === null || source === this.#context.config.directory) return;
    const chunks = createSnapshotStorage(this.#context, source).read(memberGroup, snapshot.index);
    const writer = await createSnapshotStorage(this.#context).create(memberGroup, snapshot);
    try {
      for await (const chunk of chunks) await writer.write(chunk);
      await writer.commit();
    } finally {
      await writer.abort();
    }
  }

  async #repair(source: string, { dryRun, owner }: { dryRun: boolean; owner?: DirectoryOwner }) {
    const { fileSystem, random } = this.#context.dependencies;
    let group!: SalvagedGroup;
    let found!: SalvagedGroupInfo;
    // `repairWalrus()` passes the readable records to this function, and builds the new log from
    // the ones that it returns.
    const select = async (log: LogContents) => {
      const snapshots = createSnapshotStorage(this.#context, source);
      group = await salvageGroup(log, snapshots, this.#term);
      this.#term = group.currentTerm;
      found = await group.inspect();
      await inspectKept(owner, { storage: group.storage, snapshots }, found.lastIndex);
      return group;
    };
    const options = { source: `${source}/log`, dryRun, select };
    const report = await repairWalrus(this.#directory.logPath, options, { fileSystem, random });
    const { lastWrittenIndex } = found;
    const otherLosses = [...report.otherLosses, ...found.otherLosses];
    return { found, snapshot: group.snapshot, salvage: { source, lastWrittenIndex, otherLosses } };
  }

  /**
   * A quarantine folder may date from before a forced recovery or another bootstrap. Its terms and
   * indexes then belong to another cluster, and a higher one does not mean more recent data.
   */
  async #isOtherCluster(folder: string): Promise<boolean> {
    const identity = await readIdentity(this.#context.dependencies.fileSystem, folder);
    if (identity === null || identity === "corrupt") return false;
    return identity.clusterId !== this.#directory.state.clusterId;
  }
}

function isAhead(a: GroupRecoveryInfo, b: GroupRecoveryInfo): boolean {
  return (a.lastTerm - b.lastTerm || a.lastIndex - b.lastIndex) > 0;
}
