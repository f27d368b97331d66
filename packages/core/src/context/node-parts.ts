import type { Transport } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import type { Rpc } from "@octopii/rpc";
import type { ConnectedPeers } from "../network/lane-routes.js";
import type { ManagedTransport } from "../network/transport/managed-transport.js";
import type { MemberCalls } from "../protocol/member-calls.js";
import type { RaftGroup } from "../replication/raft-group.js";
import type { BackupReport } from "../types/backup.js";
import type { NodeContext } from "./node-context.js";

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
}
