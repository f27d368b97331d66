/**
 * Raft consensus for Node.js: a node that runs with your storage, network and state machine. To
 * write your own driver, use `@octopii/raft/core`.
 *
 * @packageDocumentation
 */

export { InvariantError } from "./assert.js";
export {
  type Configuration,
  type ConfigurationChange,
  type DecodeOutcome,
  decodeConfiguration,
  decodeConfigurationChange,
  emptyConfiguration,
  encodeConfiguration,
  encodeConfigurationChange,
  leaveJointChange,
  listMembers,
  type MemberChange,
  maxChangeContextBytes,
  maxConfigurationMembers,
} from "./configuration/index.js";
export type { ChangeRejection, PeerProgress, RaftStatus } from "./core/input-output.js";
export { isRaftError, RaftError, type RaftErrorCode } from "./errors.js";
export type {
  LogStorage,
  PeerNetwork,
  PeerReceiver,
  ResumePoint,
  SnapshotSource,
  SnapshotStorage,
  SnapshotView,
  SnapshotWriter,
  StateMachine,
  StoredLog,
} from "./interfaces.js";
export type { AppendEntries, InstallSnapshot, Message, MessageType } from "./messages.js";
export type { MemberAddress } from "./network/peers/peers.js";
export type {
  ChangeOptions,
  LearnerOptions,
  ReadOptions,
  WaitOptions,
} from "./node/calls/waiter.js";
export type {
  RaftNodeDependencies,
  RaftNodeEvent,
  RaftNodeIdentity,
} from "./node/node-dependencies.js";
export {
  type RaftNodeConfig,
  type RaftNodeOptions,
  raftDefaults,
  resolveRaftNodeOptions,
} from "./node/node-options.js";
export { openRaftNode } from "./node/open-raft-node.js";
export type { RaftNode } from "./node/raft-node.js";
export {
  type GroupRecoveryInfo,
  type GroupStorage,
  inspectGroup,
  recoverGroup,
} from "./node/recover-group.js";
export { createRaftMetrics, type RaftMetrics } from "./observability/metrics.js";
export type { RaftOptions } from "./options.js";
export {
  type RaftServer,
  type RaftServerDependencies,
  type RaftServerOptions,
  startRaftServer,
} from "./server/raft-server.js";
export {
  type RaftRecoveryDependencies,
  type RaftRecoveryOptions,
  recoverRaftServer,
} from "./server/recover-raft-server.js";
export type { RaftRecoveryInfo, SalvagedLog } from "./storage/salvage-group.js";
export type { TraceEvent } from "./trace.js";
export type {
  Entry,
  EntryKind,
  GroupId,
  HardState,
  Index,
  Role,
  SnapshotMetadata,
  Term,
  TermRun,
} from "./types.js";
export { recoveringIndex } from "./types.js";
export { decodeMessages, encodeMessages } from "./wire/message-codec.js";
