import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod } from "@octopii/rpc";
import { getMinFreeBytes } from "../../options/min-free-space.ts";
import { packVersion } from "../../protocol/envelope.ts";
import type { Feature } from "../../types/feature.ts";
import type { DiskUsage } from "../../types/status.ts";
import type { FilesHost } from "../files-host.ts";

/** A report expires, so that a member that is down does not slow the puts. */
const reportRounds = 5;

/** Sent every round while the sender has no room for files. */
const noRoomMethod: OneWayMethod<null> = defineOneWay("octopii.file-no-room", cborCodec<null>());

/**
 * Decides whether small files may travel in the log. A member can decline a copy, but not an entry,
 * so every member must have the room that files need: twice `minFreeBytes`.
 */
export class LogRoom implements Feature {
  readonly #host: FilesHost;
  readonly #getUsage: () => DiskUsage | null;
  /** The members that lack room, with the rounds until their reports expire. */
  readonly #reports = new Map<NodeId, number>();

  constructor(host: FilesHost, getUsage: () => DiskUsage | null) {
    this.#host = host;
    this.#getUsage = getUsage;
    // The router lets only members call this method.
    host.router.onOneWay(noRoomMethod, (_message, { peer: { nodeId } }) => {
      if (nodeId !== null) this.#reports.set(nodeId, reportRounds);
    });
  }

  get isAvailable(): boolean {
    const { group, hasSnapshots } = this.#host;
    // Without snapshots, the log is never compacted, and would keep deleted files forever.
    if (!hasSnapshots) return false;
    return group.addressBook.version.current >= packVersion && this.#reports.size === 0;
  }

  /** Reports at once that this node has no room. Call it when a copy cannot be written. */
  report(): void {
    const { config, group, memberCalls } = this.#host;
    if (this.#reports.get(config.id) === reportRounds) return;
    this.#reports.set(config.id, reportRounds);
    if (group.addressBook.version.current < packVersion) return;
    for (const member of listMembers(group.raft.status().configuration))
      if (member !== config.id) memberCalls.notify(member, noRoomMethod, null, {});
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
  }
}
