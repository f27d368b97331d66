/**
 * A replicated service inside your Node.js process: bring a state machine, get leader election, replication, failover and
 * linearizable reads.
 *
 * @packageDocumentation
 */

// For programs that are not members.
export {
  type Client,
  type ClientDependencies,
  type ClientOptions,
  createClient,
} from "./client/client.js";
export {
  type Counter,
  type CounterClient,
  counter,
  counterClient,
} from "./machines/counter.js";
export { type KeyValueClient, keyValueClient } from "./machines/key-value/key-value-client.js";
export type { Replicated } from "./types/replicated.js";
export { type KeyValueStore, keyValueStore } from "./machines/key-value/key-value-store.js";
export { type WalBacked, type WalBackedOptions, walBacked } from "./machines/wal-backed/wal-backed.js";
export type { Restorable } from "./types/state-machine.js";
// For tests of your own.
export {
  createNetworkFaults,
  type LinkFaults,
  type NetworkFaults,
} from "./network/raft/network-faults.js";
export type { MessageTap } from "./network/raft/tap-network.js";
// For those who compose a node of their own.
export {
  type PeerNetworkLimits,
  raftProtocol,
  TransportPeerNetwork,
} from "./network/raft/transport-peer-network.js";
export type { ClusterAdmin } from "./protocol/cluster-admin.js";
export type { Session, SessionCallOptions } from "./protocol/session.js";
export type { LogEntriesOptions, LogEntry } from "./replication/log-entries.js";
// For background work, a node's own or yours.
export * from "./runtime/index.js";
export { createNode } from "./server/cluster-node.js";
export type { NodeDependencies } from "./server/dependencies.js";
export type { Node } from "./server/node.js";
export type { NodeEventMap, NodeEvents } from "./server/node-event-emitter.js";
export type { NodeEvent, ReplicaHalted } from "./types/events.js";
export type { NodeLane, NodeSendOptions } from "./server/node-lane.js";
export {
  inspectNode,
  type RecoveryInfo,
  recoverCluster,
  type StorageDependencies,
} from "./server/recover-cluster.js";
export type { Member, NodeOptions } from "./types/node-options.js";
export { UnreadableRecordError } from "./storage/log/entry-record.js";
export { type LoadObserver, WalrusLogStorage } from "./storage/log/walrus-log-storage.js";
// For those who embed a node.
export type { CallOptions, Consistency, QueryOptions } from "./types/call-options.js";
export {
  CoreError,
  type CoreErrorCode,
  type CoreErrorOptions,
  isCoreError,
} from "./types/errors.js";
export type { Halt } from "./types/halt.js";
export {
  type ApplyContext,
  isRejection,
  Rejection,
  type StateMachine,
} from "./types/state-machine.js";
export type { MemberStatus, NodeRole, NodeStatus, PeerProgress } from "./types/status.js";
