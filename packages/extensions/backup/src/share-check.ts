import { sleep } from "@octopii/common";
import type { BackedUpNode } from "@octopii/core/internal";
import { getEnd } from "./backup-head.ts";
import { isEmpty, readHead } from "./backup-objects.ts";
import { openDestination } from "./open-destination.ts";
import type { BackupConfig } from "./options.ts";

const intervalMs = 10_000;
/** A network file system may show another host's writes late, so one miss proves nothing. */
const minMisses = 3;

/**
 * Checks once that a follower's directory is the one to which the leader uploads.
 *
 * A URL names the same bucket on every host, but a path may name a local disk, or the directory
 * under a missing mount. The backup would then stop at the next failover, when it is needed most.
 */
export class ShareCheck {
  readonly #node: BackedUpNode;
  readonly #options: BackupConfig;
  #misses = 0;

  constructor(node: BackedUpNode, options: BackupConfig) {
    this.#node = node;
    this.#options = options;
  }

  /** Whether the directory lacks what the leader has uploaded. */
  get hasFailed(): boolean {
    return this.#misses >= minMisses;
  }

  /** Runs until the check has passed, or the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const node = this.#node;
    let index: number | undefined;
    for (;;) {
      await sleep(node.dependencies.polls, intervalMs, signal);
      if (signal.aborted || node.isStopped) return;
      const { position } = node.report;
      // The index stays fixed, because a cached head is always behind a busy leader.
      index = position === null ? undefined : (index ?? position.index);
      if (index === undefined || node.status().role === "leader") {
        this.#misses = 0;
        continue;
      }
      // A directory that cannot be read would stop the backup too.
      const hasPassed = await this.#hasEntry(index, signal).catch(() => false);
      this.#misses = hasPassed ? 0 : this.#misses + 1;
      if (hasPassed) return;
    }
  }

  async #hasEntry(index: number, signal: AbortSignal): Promise<boolean> {
    const destination = await openDestination(this.#options, this.#node.dependencies, signal);
    // The listing comes first, because it makes an NFS client revalidate its cache of the names.
    if (await isEmpty(destination)) return false;
    const head = (await readHead(destination))?.head;
    const isOwn = head?.clusterId === this.#node.clusterId && head.node === undefined;
    return isOwn && getEnd(head).index >= index;
  }
}
