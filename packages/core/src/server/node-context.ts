import type { Transport } from "@octopii/interfaces";
import type { FileSnapshotStorage } from "@octopii/raft-server";
import type { Peers } from "@octopii/raft-server/internal";
import type { Rpc } from "@octopii/rpc";
import type { ShippingLane } from "@octopii/shipping-lane";
import type { Walrus } from "@octopii/walrus";
import type { ManagedTransport } from "../network/transport/managed-transport.js";
import type { MemberCalls } from "../protocol/member-calls.js";
import type { RetryTimers } from "../protocol/retry-timers.js";
import type { RaftGroup } from "../replication/raft-group.js";
import type { BackupMoment } from "../types/backup.js";
import type { NodeConfig } from "../types/node-options.js";
import type { Bootstrapper } from "./bootstrap/bootstrapper.js";
import type { DiskMonitor } from "./disk/disk-monitor.js";
import type { CommitTimer } from "./monitoring/commit-timer.js";
import type { NodeEventEmitter } from "./monitoring/node-event-emitter.js";
import type { Recorders } from "./monitoring/recorders.js";
import type { ResolvedDependencies } from "./options/dependencies.js";
import type { Permissions } from "./permissions/permissions.js";
import type { ConnectedPeers } from "./rpc/node-lane.js";
import type { Timekeeper } from "./time/timekeeper.js";

/** The state that a node has from its creation, before it is started. */
export interface NodeContext {
  readonly config: NodeConfig;
  readonly dependencies: ResolvedDependencies;
  readonly lane: ShippingLane;
  readonly permissions: Permissions;
  readonly events: NodeEventEmitter;
  readonly retryTimers: RetryTimers;
  readonly recorders: Recorders;
  readonly commitTimer: CommitTimer;
}

/** The components of a started node: the host's networking, and the Raft group that uses it. */
export interface RunningNode {
  readonly transport: Transport;
  /** The bound address, with the actual port. */
  readonly listenAddress: string;
  /** Null if a transport was passed in. */
  readonly managedTransport: ManagedTransport | null;
  readonly peers: ConnectedPeers;
  readonly links: Pick<Peers, "getConnectionError" | "describeUnreachable">;
  readonly rpc: Rpc;
  readonly memberCalls: MemberCalls;
  readonly wal: Pick<Walrus, "status" | "bounds" | "sync" | "reclaim">;
  readonly group: RaftGroup;
  readonly snapshots: FileSnapshotStorage;
  readonly bootstrapper: Bootstrapper;
  readonly diskMonitor: DiskMonitor;
  /** Whether a member reports a removal of this node that is missing from its log. */
  readonly removal: { readonly isRemoved: boolean };
  readonly timekeeper: Timekeeper;
  /** The end of the continuous backup, which the leader reports. Null if it is unknown or empty. */
  readonly backup: { position: BackupMoment | null };
  /** Whether a majority of the voters has confirmed this node's state at an applied index. */
  isStateConfirmed(index: number): boolean;
  /** Closes every component, even if some fail to close. */
  close(): Promise<void>;
}
