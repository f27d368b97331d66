import type { FileSystem, NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod } from "@octopii/rpc";
import type { NodeParts } from "../../context/node-parts.ts";
import { blobsFolder } from "../../files/disk/copy-store.ts";
import { getMinFreeBytes } from "../../options/min-free-space.ts";
import { decodeEnvelope } from "../../protocol/envelope.ts";
import { CoreError } from "../../types/errors.ts";
import { roundMs } from "../../types/feature.ts";
import type { DiskUsage } from "../../types/status.ts";
import { applicationFolder } from "../directory/application-folder.ts";
import { DiskGauge, type DiskSpace } from "./disk-gauge.ts";
import { SpaceReclaimer } from "./space-reclaimer.ts";

/** A report expires, so that a voter that is down does not block writes. */
const reportRounds = 5;
/** How often the directory is listed while the log does not change. Only the status shows it. */
const idleListingRounds = 60;

/** Whether the sender's disk is low. Sent every round while it is, and once afterwards. */
export const diskLowMethod: OneWayMethod<boolean> = defineOneWay(
  "octopii.disk-low",
  cborCodec<boolean>(),
);

/**
 * Measures the disk once a second until Raft stops, and decides whether the data may grow. It keeps
 * its own timer, so that a disk that hangs delays no other background work.
 *
 * A full disk fails the next append, which stops the node. A replica cannot reject a committed
 * command for lack of space, because it would diverge from those that apply it. Commands that may
 * grow the data are therefore rejected before they are proposed, while this node or any voter is
 * low on space. A node reports that by RPC, because it may be unable to write to the log.
 *
 * The quota counts only the state machine's data. Files do not shrink when data is deleted, so
 * deleting could not bring a cluster back below a quota on their size.
 */
export class DiskMonitor {
  usage: DiskUsage | null = null;
  readonly #node: NodeParts;
  readonly #measureFiles: () => Promise<number>;
  readonly #reclaimer: SpaceReclaimer;
  readonly #gauge: DiskGauge;
  /** The other voters that are low on space, with the rounds until their reports expire. */
  readonly #lowVoters = new Map<NodeId, number>();
  #isLow = false;
  /** The folder that the alarm names. */
  #lowPath: string | null = null;
  #logPosition = "";
  /** The size of the directory without the replicated files, as of its last listing. */
  #listedBytes: number | null = null;
  /** The rounds since the log changed. */
  #idleRounds = 0;

  /** @param measureFiles - Returns the size of the folder with the replicated files. */
  constructor(node: NodeParts, measureFiles: () => Promise<number>) {
    this.#node = node;
    this.#measureFiles = measureFiles;
    const { rpc, walrus } = node;
    this.#reclaimer = new SpaceReclaimer(node);
    const folders = [walrus === null ? "custom-log" : "log", "snapshots"];
    if (node.dependencies.stateMachine.persistence !== undefined) folders.push("state");
    this.#gauge = new DiskGauge(node, folders);
    rpc.router.onOneWay(diskLowMethod, (isLow, { peer: { nodeId, cluster } }) => {
      // Ignore clients and nodes of other clusters. `cluster` is null only if the transport has no
      // cluster names, so there is nothing to compare.
      if (nodeId === null || (cluster ?? node.config.cluster) !== node.config.cluster) return;
      // Any node certificate can join as a learner, which must not be able to block writes.
      if (isLow === true && this.#isVoter(nodeId)) this.#lowVoters.set(nodeId, reportRounds);
      else this.#lowVoters.delete(nodeId);
    });
    void this.#runRound();
  }

  /** See `EmbeddedNode.getNoSpaceReason`. */
  getNoSpaceReason(pendingBytes: number): string | null {
    const overQuota = this.#checkQuota(pendingBytes);
    if (overQuota !== null) return overQuota;
    if (this.#isLow) return this.#describeLowDisk(this.#node.config.id);
    if (this.#lowVoters.size === 0) return null;
    return this.#describeLowDisk(Math.min(...this.#lowVoters.keys()));
  }

  /** @throws {CoreError} `NO_SPACE` if space is short and the entry may grow the data. */
  checkEntry(data: Uint8Array): void {
    const reason = this.getNoSpaceReason(0);
    if (reason === null) return;
    const envelope = decodeEnvelope(data);
    if ("command" in envelope && this.#node.group.stateMachine.mayGrow(envelope.command))
      throw new CoreError("OCTOPII_NO_SPACE", reason);
  }

  /** Raises the alarm at once, so that no command is rejected without it. Returns its message. */
  #checkQuota(pendingBytes: number): string | null {
    const { maxDataBytes } = this.#node.config;
    if (maxDataBytes === null) return null;
    const dataBytes = this.#node.dependencies.stateMachine.getDataBytes?.() ?? 0;
    if (dataBytes + pendingBytes < maxDataBytes) return null;
    const advice = this.#acceptsDeletes()
      ? "writes that grow it are rejected. Delete data, or raise"
      : "all commands are rejected. Raise";
    const message = `The data has reached the quota of ${maxDataBytes} bytes, so ${advice} maxDataBytes on every node.`;
    this.#node.group.alarms.raise({ type: "quotaExceeded", message });
    return message;
  }

  #describeLowDisk(id: NodeId): string {
    const advice = this.#acceptsDeletes()
      ? "writes that grow the data are rejected. Free or add space on that node, or delete data"
      : "all commands are rejected. Free or add space on that node";
    const { config } = this.#node;
    const isOwnDisk = id === config.id && this.#lowPath !== config.directory;
    const place = isOwnDisk ? ` in ${this.#lowPath}` : "";
    return `Node ${id} has less free disk space${place} than minFreeBytes, or too few inodes (see df -i), so ${advice}.`;
  }

  /** Without `mayGrow`, a delete is refused like any other command, so it is no remedy. */
  #acceptsDeletes(): boolean {
    return this.#node.dependencies.stateMachine.mayGrow !== undefined;
  }

  #isVoter(id: NodeId): boolean {
    return this.#node.group.raft.status().configuration.voters.includes(id);
  }

  async #runRound(): Promise<void> {
    const { raft, alarms } = this.#node.group;
    const { polls, logger } = this.#node.dependencies;
    if (raft.stoppedBy !== null) return;
    for (const [id, rounds] of this.#lowVoters) {
      if (rounds > 1) this.#lowVoters.set(id, rounds - 1);
      else this.#lowVoters.delete(id);
    }
    try {
      if (this.#checkQuota(0) === null) alarms.clear("quotaExceeded");
      const { usage, disk } = await this.#measure();
      this.usage = usage;
      this.#lowPath = this.#gauge.findLowPath();
      if (raft.stoppedBy === null) this.#checkFreeSpace(usage, disk);
    } catch (error) {
      logger.debug({ error }, "Failed to measure the disk");
    }
    if (raft.stoppedBy === null) polls.setTimer(roundMs, () => void this.#runRound());
  }

  async #measure(): Promise<{ usage: DiskUsage; disk: DiskSpace | null }> {
    const { directory, maxDataBytes } = this.#node.config;
    const { fileSystem, stateMachine } = this.#node.dependencies;
    const isListingDue = this.#isListingDue();
    if (isListingDue || this.#listedBytes === null)
      this.#listedBytes = await measureDirectory(fileSystem, directory);
    const directoryBytes = this.#listedBytes + (await this.#measureFiles());
    const disk = await this.#gauge.findFullest(!isListingDue);
    const { freeBytes = null, totalBytes = null, freeInodes = null } = disk ?? {};
    const dataBytes = stateMachine.getDataBytes?.() ?? null;
    const usage = { directoryBytes, freeBytes, totalBytes, freeInodes, dataBytes, maxDataBytes };
    return { usage, disk };
  }

  #isListingDue(): boolean {
    const { durableIndex, snapshotIndex, compactedIndex } = this.#node.group.raft.status();
    const position = `${durableIndex} ${snapshotIndex} ${compactedIndex}`;
    this.#idleRounds = position === this.#logPosition ? this.#idleRounds + 1 : 0;
    this.#logPosition = position;
    // The state is persisted, and old files are removed, shortly after the log changes. List the
    // directory once more in the next round, to see their effect.
    return this.#isLow || this.#idleRounds <= 1 || this.#idleRounds % idleListingRounds === 0;
  }

  #checkFreeSpace(usage: DiskUsage, disk: DiskSpace | null): void {
    const { config, dependencies, group, memberCalls } = this.#node;
    const minFreeBytes = getMinFreeBytes(config, usage.totalBytes ?? 0);
    const wasLow = this.#isLow;
    const { lacksBytes = false, lacksInodes = false } = disk ?? {};
    this.#isLow = lacksBytes || lacksInodes;
    if (this.#isLow) {
      group.alarms.raise({ type: "diskLow", message: this.#describeLowDisk(config.id) });
      // Reclaiming creates files before it removes any, so it cannot work without a free inode.
      if (lacksBytes && usage.freeInodes !== 0 && dependencies.stateMachine.snapshot !== undefined)
        void this.#reclaimer.run(usage, this.#listedBytes ?? 0, minFreeBytes);
    } else {
      group.alarms.clear("diskLow");
      this.#reclaimer.reset();
    }
    if (!this.#isLow && !wasLow) return;
    for (const member of listMembers(group.raft.status().configuration))
      if (member !== config.id) memberCalls.notify(member, diskLowMethod, this.#isLow, {});
  }
}

/** These limits end the walk if the directory contains a symbolic link loop or foreign files. */
const maxDepth = 4;
const maxEntries = 10_000;

/**
 * Returns the total size of the node's files below `root`. Runs one operation at a time, so that it
 * never delays the log in the thread pool. Skips entries that are removed meanwhile or unreadable.
 * @throws the file system's error if `root` cannot be listed.
 */
async function measureDirectory(fileSystem: FileSystem, root: string): Promise<number> {
  let entries = 0;
  const measure = async (directory: string, depth: number): Promise<number> => {
    let bytes = 0;
    for (const name of await fileSystem.readDirectory(directory)) {
      if (depth === 1 && name === applicationFolder) continue;
      // The copies of replicated files are too many to list, and their store counts them.
      if (depth === 1 && name === blobsFolder) continue;
      if (++entries > maxEntries) break;
      const path = `${directory}/${name}`;
      try {
        const { isFile, size } = await fileSystem.stat(path);
        if (isFile) bytes += size;
        else if (depth < maxDepth) bytes += await measure(path, depth + 1);
      } catch {
        // Skip an entry that cannot be measured, such as a socket or a file that was just removed.
      }
    }
    return bytes;
  };
  return measure(root, 1);
}
