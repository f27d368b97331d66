import { Group } from "./group.ts";

/** A group of this size is full. Further calls go into the next one. */
const groupBytes = 4 * 1024 * 1024;
/** How many groups are pooled with their buffers: one to fill while another is written. */
const spareGroups = 2;

/** The group commit queue. The next group fills while the current one is written. */
export class CommitQueue {
  /** The topics with an append that was refused as `BUSY` since the last write completed. */
  readonly refusedTopics: Set<string> = new Set();
  readonly #groups: Group[] = [];
  readonly #spare: Group[] = [];
  #queuedBytes = 0;
  #internalBytes = 0;

  /** The bytes admitted but not yet written, including the write in flight. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /**
   * The queued bytes that came from callers, which `maxQueuedBytes` limits. Rewrites are bounded by
   * their step size.
   */
  get callersBytes(): number {
    return this.#queuedBytes - this.#internalBytes;
  }

  /**
   * Returns the group that receives all records of one call.
   * @param bytes - the size to account for them.
   * @param durable - whether the group must be synced.
   * @param isInternal - whether the records come from the log itself instead of a caller.
   */
  gather(bytes: number, durable: boolean, isInternal = false): Group {
    let group = this.#groups[this.#groups.length - 1];
    if (group === undefined || group.frame.byteLength >= groupBytes) {
      const isBurst = group !== undefined;
      group = this.#spare.pop() ?? new Group();
      // A burst is likely to fill this group too. Growing it step by step would copy it repeatedly.
      if (isBurst && bytes > 0) group.frame.reserve(groupBytes + Math.min(bytes, groupBytes / 2));
      this.#groups.push(group);
    }
    // Allocate first, so that running out of memory admits no part of the call.
    group.frame.reserve(bytes);
    if (durable) group.durable = true;
    group.queuedBytes += bytes;
    this.#queuedBytes += bytes;
    if (isInternal) {
      group.internalBytes += bytes;
      this.#internalBytes += bytes;
    }
    return group;
  }

  /** The next group to write. It may still grow. */
  get next(): Group | undefined {
    return this.#groups[0];
  }

  /** Removes the next group from the queue, so that it no longer grows. */
  take(): Group | undefined {
    return this.#groups.shift();
  }

  /** Releases a group whose callers have been resolved or rejected. */
  done(group: Group): void {
    this.#queuedBytes -= group.queuedBytes;
    this.#internalBytes -= group.internalBytes;
    if (this.refusedTopics.size > 0) this.refusedTopics.clear();
    group.clear();
    if (this.#spare.length < spareGroups) this.#spare.push(group);
  }
}
