import type { RaftGroup } from "../replication/raft-group.js";
import { measureDirectory } from "../storage/directory/measure-directory.js";
import type { DiskUsage } from "../types/status.js";
import type { StorageContext } from "./open-storage.js";

const intervalMs = 1_000;

/** Measures the data directory and its file system periodically, until Raft stops. */
export class DiskMonitor {
  usage: DiskUsage | null = null;
  readonly #context: StorageContext;
  readonly #group: RaftGroup;

  constructor(context: StorageContext, group: RaftGroup) {
    this.#context = context;
    this.#group = group;
    void this.#run();
  }

  async #run(): Promise<void> {
    const { raft } = this.#group;
    const { config, dependencies } = this.#context;
    const { fileSystem, scheduler, logger } = dependencies;
    if (raft.stoppedBy !== null) return;
    try {
      const directoryBytes = await measureDirectory(fileSystem, config.directory);
      const { freeBytes = null, totalBytes = null } =
        (await fileSystem.getSpace?.(config.directory)) ?? {};
      this.usage = { directoryBytes, freeBytes, totalBytes, dataBytes: null, maxDataBytes: null };
    } catch (error) {
      logger.debug({ error }, "Failed to measure the disk");
    }
    if (raft.stoppedBy === null) scheduler.setTimer(intervalMs, () => void this.#run());
  }
}
