import type { NodeId } from "@octopii/interfaces";
import type { Configuration } from "../configuration/index.ts";
import type { RaftLog } from "../log/raft-log.ts";
import type { GroupId, HardState, SnapshotMetadata } from "../types.ts";

/** The initial `RaftState`, loaded from storage by the driver. */
export interface RaftStateStart {
  readonly id: NodeId;
  readonly storageId?: number | undefined;
  readonly mayReplace?: ((id: NodeId, storageId: number) => boolean) | undefined;
  readonly getInitialVersion?: (() => number) | undefined;
  readonly group: GroupId;
  readonly hardState: HardState;
  readonly configuration: Configuration;
  readonly snapshot: SnapshotMetadata | null;
  readonly takesFirstSnapshot?: boolean;
  readonly log: RaftLog;
}
