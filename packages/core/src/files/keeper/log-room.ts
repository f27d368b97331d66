import { settlesWithin } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod } from "@octopii/rpc";
import { getMinFreeBytes } from "../../options/min-free-space.ts";
import { packVersion } from "../../protocol/envelope.ts";
import { maxLoggedBytes } from "../../protocol/file-entry.ts";
import type { Feature } from "../../types/feature.ts";
import type { DiskUsage } from "../../types/status.ts";
import type { FilesHost } from "../files-host.ts";

/** A report expires, so that a member that is down does not slow the puts. */
const reportRounds = 5;
const maxBacklogBytes = 16 * 1024 * 1024;
/** How long after its start a node's own backlog makes puts wait. Later ones are staged. */
const maxBacklogWaitMs = 500;

/**
 * Sent every round while the sender has no room for files, and with `true` when its backlog has
 * ended. Octopii 0.1.0 takes that for one more report, and stages its puts for a little longer.
 */
export const noRoomMethod: OneWayMethod<true | null> = defineOneWay(
  "octopii.file-no-room",
  cborCodec<true | null>(),
);

/**
 * Decides whether small files may travel in the log. A member can decline a copy, but not an entry,
 * so every member must have the room that files need: twice `minFreeBytes`.
 *
 * A member also has no room while it has a backlog of files that are only in its log. A snapshot
 * must copy those before it frees any space, so they must always fit in the reserve.
 */
export class LogRoom implements Feature {
  readonly #host: FilesHost;
  readonly #getUsage: () => DiskUsage | null;
  /** The members that lack room, with the rounds until their reports expire. */
  readonly #reports = new Map<NodeId, number>();
  /** Set from when this node exceeds {@link maxUnsavedBytes} until it is below half of that. */
  #backlog: { readonly since: number; readonly ended: PromiseWithResolvers<void> } | undefined;

  constructor(host: FilesHost, getUsage: () => DiskUsage | null) {
    this.#host = host;
    this.#getUsage = getUsage;
    // The router lets only members call this method.
    host.router.onOneWay(noRoomMethod, (hasEnded, { peer: { nodeId } }) => {
      if (nodeId === null) return;
      if (hasEnded === true) this.#reports.delete(nodeId);
      else this.#reports.set(nodeId, reportRounds);
    });
    host.group.stateMachine.files.unsaved.onChange = () => this.#checkBacklog();
  }

  /** A quarter of `minFreeBytes`, which leaves room for the entries that are on their way. */
  get maxUnsavedBytes(): number {
    const reserveBytes = getMinFreeBytes(
      this.#host.config,
      this.#getUsage()?.totalBytes ?? Infinity,
    );
    if (reserveBytes === 0) return maxBacklogBytes;
    return Math.max(maxLoggedBytes, Math.min(reserveBytes / 4, maxBacklogBytes));
  }

  /**
   * Resolves with whether a file may enter the log now. This node's own backlog usually ends within
   * a few writes, which cost less than staging the files. No put waits for another member's.
   */
  async check(): Promise<boolean> {
    const { clock, scheduler, hasSnapshots } = this.#host;
    // Without snapshots, the log is never compacted, and would keep deleted files forever.
    if (!hasSnapshots) return false;
    while (this.#backlog !== undefined && this.#reports.size === 0) {
      const { since, ended } = this.#backlog;
      const waitMs = Math.ceil(since + maxBacklogWaitMs - clock.now());
      if (waitMs <= 0 || !(await settlesWithin(ended.promise, waitMs, scheduler))) return false;
    }
    return this.#reports.size === 0;
  }

  /** Reports at once that this node has no room. Call it when a copy cannot be written. */
  report(): void {
    const { id } = this.#host.config;
    if (this.#reports.get(id) === reportRounds) return;
    this.#reports.set(id, reportRounds);
    this.#notify(null);
  }

  runRound(): void {
    for (const [id, rounds] of this.#reports) {
      if (rounds > 1) this.#reports.set(id, rounds - 1);
      else this.#reports.delete(id);
    }
    const { config, group } = this.#host;
    const { freeBytes = null, totalBytes = null } = this.#getUsage() ?? {};
    const isShort = freeBytes !== null && freeBytes < 2 * getMinFreeBytes(config, totalBytes ?? 0);
    if (isShort || group.alarms.get("diskLow")) this.report();
    else if (this.#backlog !== undefined) this.#notify(null);
  }

  /** An import can fill the reserve between two rounds, so a change is reported at once. */
  #checkBacklog(): void {
    const { clock, config, group } = this.#host;
    const { bytes } = group.stateMachine.files.unsaved;
    if (this.#backlog === undefined) {
      if (bytes <= this.maxUnsavedBytes) return;
      this.#backlog = { since: clock.now(), ended: Promise.withResolvers() };
      this.#notify(null);
    } else if (bytes <= this.maxUnsavedBytes / 2) {
      this.#backlog.ended.resolve();
      this.#backlog = undefined;
      if (!this.#reports.has(config.id)) this.#notify(true);
    }
  }

  #notify(hasEnded: true | null): void {
    const { config, group, memberCalls } = this.#host;
    if (group.addressBook.version.current < packVersion) return;
    for (const member of listMembers(group.raft.status().configuration))
      if (member !== config.id) memberCalls.notify(member, noRoomMethod, hasEnded, {});
  }
}
