import type { NodeId, Transport } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import type { Rpc } from "@octopii/rpc";
import type { ConnectedPeers } from "../network/lane-routes.ts";
import type { ManagedTransport } from "../network/transport/managed-transport.ts";
import type { MemberCalls } from "../protocol/member-calls.ts";
import type { RaftGroup } from "../replication/raft-group.ts";
import type { BackupReport } from "../types/backup.ts";
import type { NodeContext } from "./node-context.ts";

/** What a node opens before it starts its features. Every feature is built on these. */
export interface NodeParts extends NodeContext, Omit<RaftMember, "replica" | "peers" | "close"> {
  readonly transport: Transport;
  /** Null if a transport was passed in. */
  readonly managedTransport: ManagedTransport | null;
  /** Obeys the dependency `faults`, unlike `links`. */
  readonly peers: ConnectedPeers;
  readonly links: RaftMember["peers"];
  readonly rpc: Rpc;
  readonly memberCalls: MemberCalls;
  readonly group: RaftGroup;
  /** What this node knows of the continuous backup: from its own uploads, or from the leader. */
  readonly backup: BackupReport;
  /** The other nodes whose last report said that they have the option `backup.perNode`. */
  readonly perNodeBackups: Set<NodeId>;
}
