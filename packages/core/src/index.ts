/**
 * A replicated service inside your Node.js process: bring a state machine, get leader election, replication, failover and
 * linearizable reads.
 *
 * @packageDocumentation
 */

export { UnreadableRecordError } from "./adapters/log/entry-record.js";
export { type LoadObserver, WalrusLogStorage } from "./adapters/log/walrus-log-storage.js";
// For those who compose a node of their own.
export {
  type PeerNetworkLimits,
  raftProtocol,
  TransportPeerNetwork,
} from "./adapters/network/transport-peer-network.js";
// For those who embed a node.
export type { CallOptions, Consistency, QueryOptions } from "./call-options.js";
// For programs that are not members.
export {
  type Client,
  type ClientOptions,
  type ClientParts,
  createClient,
} from "./client/client.js";
export { CoreError, type CoreErrorCode, type CoreErrorOptions, isCoreError } from "./errors.js";
export type { NodeLane, NodeSendOptions } from "./lane/node-lane.js";
export { createNode } from "./node/cluster-node.js";
export type { NodeEvent, NodeEventMap, NodeEvents, ReplicaHalted } from "./node/events.js";
export type { LogEntriesOptions, LogEntry } from "./node/log-entries.js";
export type { Node } from "./node/node.js";
export type { Member, NodeOptions } from "./node/options.js";
export type { NodeParts } from "./node/parts.js";
export {
  type DiskParts,
  recoverCluster,
  type SurvivingLog,
  surveyNode,
} from "./node/recover-cluster.js";
export type { MemberStatus, NodeRole, NodeStatus, PeerProgress } from "./node/status.js";
export type { Operations } from "./operations/operations.js";
// For tests of your own.
export {
  createNetworkFaults,
  type LinkFaults,
  type NetworkFaults,
} from "./peers/network-faults.js";
export type { MessageTap } from "./peers/tapped-network.js";
export type { Halt } from "./replica/halt.js";
// For background work, a node's own or yours.
export * from "./runtime/index.js";
export type { Session, SessionCallOptions } from "./sessions/session.js";
export {
  type Counter,
  type CounterClient,
  counter,
  counterClient,
} from "./state-machine/counter.js";
export {
  type KeyValueClient,
  keyValueClient,
  type Replicated,
} from "./state-machine/key-value-client.js";
export { type KeyValueStore, keyValueStore } from "./state-machine/key-value-store.js";
export {
  type ApplyContext,
  isRejection,
  Rejection,
  type StateMachine,
} from "./state-machine/state-machine.js";
export {
  type Restorable,
  type WalBacked,
  type WalBackedOptions,
  walBacked,
} from "./state-machine/wal-backed.js";
