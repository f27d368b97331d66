import type { FileSystem, NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod, type Rpc } from "@octopii/rpc";
import type { Walrus } from "@octopii/walrus";
import { decodeEnvelope } from "../../protocol/envelope.js";
import type { MemberCalls } from "../../protocol/member-calls.js";
import type { Alarms } from "../../replication/alarms.js";
import type { RaftGroup } from "../../replication/raft-group.js";
import { CoreError } from "../../types/errors.js";
import type { Alarm } from "../../types/events.js";
import type { DiskUsage } from "../../types/status.js";
import type { MemoryUsage, ResolvedDependencies } from "../options/dependencies.js";
import type { StorageContext } from "./open-storage.js";
import { SpaceReclaimer } from "./space-reclaimer.js";

/** Leaves room for a snapshot or a restore. V8 fails somewhat before its limit. */
const maxUsedShare = 0.75;
/** Less data than this share of a limit is not the cause, even with the overhead of tiny rows. */
const minDataShare = 0.02;
/** Usage includes garbage, so one low measurement does not show that the data has shrunk. */
const clearRounds = 60;

const roundMs = 1_000;
/** A report expires, so that a voter that is down does not block writes. */
const reportRounds = 5;
const overloadRounds = 3;
/** How often the directory is listed while the log does not change. Only the status shows it. */
const idleListingRounds = 60;
const defaultMinFreeBytes = 256 * 1024 * 1024;
/** Far more than a node creates in a round. At most a tenth of the file system's inodes. */
const minFreeInodes = 1_000;

/** Whether the sender's disk is low. Sent every round while it is, and once afterwards. */
export const diskLowMethod: OneWayMethod<boolean> = defineOneWay(
  "octopii.disk-low",
  cborCodec<boolean>(),
);

interface Context extends StorageContext {
  readonly dependencies: StorageContext["dependencies"] &
    Pick<ResolvedDependencies, "stateMachine" | "measureMemory" | "polls" | "findAlarms">;
}

interface Components {
  readonly rpc: Rpc;
  readonly memberCalls: MemberCalls;
  readonly group: RaftGroup;
  readonly wal: Walrus;
}

/**
 * Measures the disk once per round until Raft stops, raises and clears the alarms about resources
 * and those of the application, and decides whether the data may grow.
 */
export class DiskMonitor {
  usage: DiskUsage | null = null;
  readonly #context: Context;
  readonly #components: Components;
  readonly #reclaimer: SpaceReclaimer;
  readonly #memory: MemoryMonitor;
  /** The other voters that are low on space, with the rounds until their reports expire. */
  readonly #lowVoters = new Map<NodeId, number>();
  #isLow = false;
  #logPosition = "";
  /** The rounds since the log changed. */
  #idleRounds = 0;
  /** The rounds until the alarm `overloaded` clears. */
  #overloadRounds = 0;
  #applicationAlarms: readonly Alarm[] = [];

  constructor(context: Context, components: Components) {
    this.#context = context;
    this.#components = components;
    const { rpc, group, wal } = components;
    this.#reclaimer = new SpaceReclaimer(group.raft, wal);
    this.#memory = new MemoryMonitor(group.alarms);
    rpc.router.onOneWay(diskLowMethod, (isLow, { peer: { nodeId, cluster } }) => {
      if (nodeId === null || (cluster ?? context.config.cluster) !== context.config.cluster) return;
      // Any node certificate can join as a learner, which must not be able to block writes.
      if (isLow === true && this.#isVoter(nodeId)) this.#lowVoters.set(nodeId, reportRounds);
      else this.#lowVoters.delete(nodeId);
    });
    void this.#runRound();
  }

  /** See `Node.getNoSpaceReason`. */
  getNoSpaceReason(pendingBytes: number): string | null {
    const overQuota = this.#checkQuota(pendingBytes);
    if (overQuota !== null) return overQuota;
    if (this.#isLow) return describeLowDisk(this.#context.config.id);
    if (this.#lowVoters.size === 0) return null;
    return describeLowDisk(Math.min(...this.#lowVoters.keys()));
  }

  /** @throws {CoreError} `NO_SPACE` if space is short and the entry may grow the data. */
  checkEntry(data: Uint8Array): void {
    const reason = this.getNoSpaceReason(0);
    if (reason === null) return;
    const envelope = decodeEnvelope(data);
    const { stateMachine } = this.#context.dependencies;
    if ("command" in envelope && stateMachine.mayGrow?.(envelope.command) !== false)
      throw new CoreError("OCTOPII_NO_SPACE", reason);
  }

  /** See `EmbeddedNode.reportOverload`. */
  reportOverload(cause: string): void {
    const message = `Node ${this.#context.config.id} receives more calls than it can run. ${cause}`;
    this.#overloadRounds = overloadRounds;
    this.#components.group.alarms.raise({ type: "overloaded", message });
  }

  /** Raises the alarm at once, so that no command is rejected without it. Returns its message. */
  #checkQuota(pendingBytes: number): string | null {
    const { maxDataBytes } = this.#context.config;
    if (maxDataBytes === null) return null;
    const dataBytes = this.#context.dependencies.stateMachine.getDataBytes?.() ?? 0;
    if (dataBytes + pendingBytes < maxDataBytes) return null;
    const message = `The data has reached the quota of ${maxDataBytes} bytes, so writes that grow it are rejected. Delete data, or raise maxDataBytes on every node.`;
    this.#components.group.alarms.raise({ type: "quotaExceeded", message });
    return message;
  }

  #isVoter(id: NodeId): boolean {
    return this.#components.group.raft.status().configuration.voters.includes(id);
  }

  async #runRound(): Promise<void> {
    const { raft, alarms } = this.#components.group;
    const { polls, logger, stateMachine, measureMemory } = this.#context.dependencies;
    if (raft.stoppedBy !== null) return;
    for (const [id, rounds] of this.#lowVoters) {
      if (rounds > 1) this.#lowVoters.set(id, rounds - 1);
      else this.#lowVoters.delete(id);
    }
    if (--this.#overloadRounds === 0) alarms.clear("overloaded");
    this.#updateApplicationAlarms();
    try {
      if (this.#checkQuota(0) === null) alarms.clear("quotaExceeded");
      if (stateMachine.persistence === undefined && stateMachine.getDataBytes !== undefined)
        this.#memory.check(stateMachine.getDataBytes(), measureMemory);
      const { usage, totalInodes } = await this.#measure();
      this.usage = usage;
      if (raft.stoppedBy === null) this.#checkFreeSpace(usage, totalInodes);
    } catch (error) {
      logger.debug({ error }, "Failed to measure the disk");
    }
    if (raft.stoppedBy === null) polls.setTimer(roundMs, () => void this.#runRound());
  }

  #updateApplicationAlarms(): void {
    const { alarms } = this.#components.group;
    const { findAlarms, logger } = this.#context.dependencies;
    try {
      const found = findAlarms();
      for (const { type } of this.#applicationAlarms)
        if (!found.some((alarm) => alarm.type === type)) alarms.clear(type);
      for (const alarm of found) alarms.raise(alarm);
      this.#applicationAlarms = found;
    } catch (error) {
      logger.warn({ error }, "Health check failed");
    }
  }

  async #measure(): Promise<{ usage: DiskUsage; totalInodes: number }> {
    const { directory, maxDataBytes } = this.#context.config;
    const { fileSystem, stateMachine } = this.#context.dependencies;
    const directoryBytes =
      (this.#isListingDue() ? undefined : this.usage?.directoryBytes) ??
      (await measureDirectory(fileSystem, directory));
    const space = await fileSystem.getSpace?.(directory).catch(() => undefined);
    // Some network file systems report a size of 0.
    const { freeBytes = null, totalBytes = null } = space?.totalBytes ? space : {};
    const dataBytes = stateMachine.getDataBytes?.() ?? null;
    const { totalInodes = 0, freeInodes: reported = -1 } = space ?? {};
    const freeInodes = totalInodes > 0 && reported >= 0 ? reported : null;
    const usage = { directoryBytes, freeBytes, totalBytes, freeInodes, dataBytes, maxDataBytes };
    return { usage, totalInodes };
  }

  #isListingDue(): boolean {
    const { durableIndex, snapshotIndex, compactedIndex } = this.#components.group.raft.status();
    const position = `${durableIndex} ${snapshotIndex} ${compactedIndex}`;
    this.#idleRounds = position === this.#logPosition ? this.#idleRounds + 1 : 0;
    this.#logPosition = position;
    // Checkpoints and the removal of files follow a change of the log, hence the second round.
    return this.#isLow || this.#idleRounds <= 1 || this.#idleRounds % idleListingRounds === 0;
  }

  #checkFreeSpace(usage: DiskUsage, totalInodes: number): void {
    const { config, dependencies } = this.#context;
    const { group, memberCalls } = this.#components;
    const minFreeBytes = getMinFreeBytes(config, usage.totalBytes ?? 0);
    const wasLow = this.#isLow;
    const minInodes = config.minFreeBytes === 0 ? 0 : Math.min(minFreeInodes, totalInodes / 10);
    const lacksBytes = usage.freeBytes !== null && usage.freeBytes < minFreeBytes;
    this.#isLow = lacksBytes || (usage.freeInodes !== null && usage.freeInodes < minInodes);
    if (this.#isLow) {
      group.alarms.raise({ type: "diskLow", message: describeLowDisk(config.id) });
      // Reclaiming creates files before it removes any.
      if (lacksBytes && usage.freeInodes !== 0 && dependencies.stateMachine.snapshot !== undefined)
        void this.#reclaimer.run(usage, minFreeBytes);
    } else {
      group.alarms.clear("diskLow");
      this.#reclaimer.reset();
    }
    if (!this.#isLow && !wasLow) return;
    for (const member of listMembers(group.raft.status().configuration))
      if (member !== config.id) memberCalls.notify(member, diskLowMethod, this.#isLow, {});
  }
}

/** Returns the `minFreeBytes` option, or its default for a file system of `totalBytes`. */
export const getMinFreeBytes = (config: Context["config"], totalBytes: number): number =>
  config.minFreeBytes ?? Math.min(defaultMinFreeBytes, totalBytes / 10);

const describeLowDisk = (id: NodeId): string =>
  `Node ${id} has less free disk space than minFreeBytes, or too few inodes (see df -i), so writes that grow the data are rejected. Free or add space on that node, or delete data.`;

/** These limits end the walk if the directory contains a symbolic link loop or foreign files. */
const maxDepth = 4;
const maxEntries = 10_000;

/**
 * Returns the total size of the files below `root`. Runs one operation at a time, so that it never
 * delays the log in the thread pool. Skips entries that are removed meanwhile or are unreadable.
 * @throws the file system's error if `root` cannot be listed.
 */
async function measureDirectory(fileSystem: FileSystem, root: string): Promise<number> {
  let entries = 0;
  const measure = async (directory: string, depth: number): Promise<number> => {
    let bytes = 0;
    for (const name of await fileSystem.readDirectory(directory)) {
      if (++entries > maxEntries) break;
      const path = `${directory}/${name}`;
      try {
        const { isFile, size } = await fileSystem.stat(path);
        if (isFile) bytes += size;
        else if (depth < maxDepth) bytes += await measure(path, depth + 1);
      } catch {
        // Also a socket, which is neither a file nor a directory.
      }
    }
    return bytes;
  };
  return measure(root, 1);
}

const limits = [
  ["heap", "JavaScript heap limit", "--max-old-space-size"],
  ["resident", "container's or machine's memory", "the memory limit"],
] as const;

/** Raises `memoryLow` before data that is held in memory ends the process. */
class MemoryMonitor {
  readonly #alarms: Alarms;
  #roundsLeft = 0;
  /** Less data cannot raise the alarm. */
  #minDataBytes = 0;

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Call it once per round. */
  check(dataBytes: number, measure: () => MemoryUsage): void {
    if (dataBytes < this.#minDataBytes && this.#roundsLeft === 0) return;
    const usage = measure();
    this.#minDataBytes = Math.min(usage.heap.limitBytes, usage.resident.limitBytes) * minDataShare;
    for (const [kind, name, setting] of limits) {
      const { usedBytes, limitBytes } = usage[kind];
      if (usedBytes < limitBytes * maxUsedShare || dataBytes < limitBytes * minDataShare) continue;
      this.#roundsLeft = clearRounds;
      if (this.#alarms.get("memoryLow") !== undefined) return;
      const message = `The node keeps its data in memory and uses over ${maxUsedShare * 100}% of its ${name} of ${Math.round(limitBytes / 2 ** 20)} MiB. At the limit, the process dies. Move the data to disk with LMDB (@octopii/store-lmdb), raise ${setting}, or delete data. Set maxDataBytes to reject writes before the limit.`;
      this.#alarms.raise({ type: "memoryLow", message });
      return;
    }
    if (this.#roundsLeft > 0 && --this.#roundsLeft === 0) this.#alarms.clear("memoryLow");
  }
}
