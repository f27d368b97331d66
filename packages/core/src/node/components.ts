import type { Transport } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import type { Rpc } from "@octopii/rpc";
import type { ClusterCreation } from "../cluster/membership/cluster-creation.js";
import type { NodeEventEmitter } from "../monitoring/node-event-emitter.js";
import type { ConnectedPeers } from "../network/lane-routes.js";
import type { ManagedTransport } from "../network/transport/managed-transport.js";
import type { Permissions } from "../permissions/permissions.js";
import type { MemberCalls } from "../protocol/member-calls.js";
import type { RetryTimers } from "../protocol/retry-timers.js";
import type { RaftGroup } from "../replication/raft-group.js";

/** What a node opens before it starts its features. */
export interface Components
  extends Pick<
    RaftMember,
    | "membership"
    | "bootstrap"
    | "listenAddress"
    | "wal"
    | "walrus"
    | "snapshots"
    | "listOlderMembers"
  > {
  readonly transport: Transport;
  /** Null if a transport was passed in. */
  readonly managedTransport: ManagedTransport | null;
  readonly peers: ConnectedPeers;
  readonly links: Pick<
    RaftMember["peers"],
    "listTransports" | "getConnectionError" | "describeUnreachable"
  >;
  readonly rpc: Rpc;
  readonly memberCalls: MemberCalls;
  readonly group: RaftGroup;
  readonly creation: ClusterCreation;
  readonly permissions: Permissions;
  readonly events: NodeEventEmitter;
  readonly retryTimers: RetryTimers;
}
