/**
 * Run a replicated service inside your Node.js process. You provide a state machine; this package
 * provides leader election, replication, failover and linearizable reads.
 *
 * @packageDocumentation
 */

export {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificateDirectory,
  withCertificateReload,
} from "@octopii/certificates";
export type { Logger, Metrics, Outcome, TlsCredentials, Transport } from "@octopii/interfaces";
export {
  type Client,
  type ClientDependencies,
  type ClientOptions,
  createClient,
} from "./client/client.js";
export type { NodeLane } from "./components/node-lane.js";
export {
  type KeyValueClient,
  keyValueClient,
} from "./machines/key-value/key-value-client.js";
export type { KeyPage } from "./machines/key-value/key-value-codec.js";
export { type KeyValueStore, keyValueStore } from "./machines/key-value/key-value-store.js";
export {
  defineStateMachine,
  type StateCalls,
  type StateHandlers,
  type StateMachineDefinition,
} from "./machines/typed/define-state-machine.js";
export type { NodeEventMap, NodeEvents } from "./monitoring/node-event-emitter.js";
export {
  createNetworkFaults,
  type MessageTap,
  type NetworkFaults,
} from "./network/raft/network-faults.js";
export {
  type CreateTransportOptions,
  createTransport,
} from "./network/transport/create-transport.js";
export { createNode } from "./node/create-node.js";
export { closeOnSignal } from "./node/io/close-on-signal.js";
export { type EnvironmentOptions, readEnvironment } from "./node/io/read-environment.js";
export type { Node } from "./node/node.js";
export type {
  MemoryUsage,
  NodeDependencies,
} from "./options/dependencies.js";
export type { ClusterAdmin } from "./protocol/cluster-admin.js";
export { isRetryable } from "./protocol/error-mapping.js";
export type { Session, SessionCallOptions } from "./protocol/session.js";
export type { SalvageInfo } from "./recovery/node-salvage.js";
export {
  inspectNode,
  type RecoveryInfo,
  recoverCluster,
  type StorageDependencies,
} from "./recovery/recover-cluster.js";
export { restoreBackup, verifyBackup } from "./recovery/restore-backup.js";
export type { LogEntry } from "./replication/log-entries.js";
export type {
  BackupInfo,
  BackupOptions,
  BackupProgress,
  BackupTarget,
} from "./types/backup.js";
export type { CallOptions, Consistency, QueryOptions, Replicated } from "./types/call-options.js";
export {
  type CallErrorCode,
  CoreError,
  type CoreErrorCode,
  isCoreError,
} from "./types/errors.js";
export type {
  Alarm,
  NodeEvent,
} from "./types/events.js";
export type {
  DiscoveryOptions,
  Member,
  NodeOptions,
  NodeTuning,
  TransportName,
  TransportOptions,
} from "./types/node-options.js";
export type { Authorize, NodeOperation } from "./types/operation.js";
export {
  type ApplyContext,
  type Halt,
  isRejection,
  Rejection,
  type Restorable,
  type SnapshotSource,
  type SnapshotView,
  type StateBatch,
  type StateMachine,
  type StatePersistence,
} from "./types/state-machine.js";
export type {
  Instrumentation,
  MemberStatus,
  MetricSample,
  NodeRole,
  NodeStatus,
  PeerProgress,
} from "./types/status.js";
