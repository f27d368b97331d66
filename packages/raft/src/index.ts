/**
 * Raft consensus for Node.js: a node that runs with your storage, network and state machine. To
 * write your own driver, use `@octopii/raft/core`.
 *
 * @packageDocumentation
 */

export type { DecodeOutcome } from "./configuration/bytes.js";
export {
  type Configuration,
  type ConfigurationChange,
  decodeConfiguration,
  emptyConfiguration,
  encodeConfiguration,
  listMembers,
} from "./configuration/index.js";
export type { RaftStatus } from "./core/input-output.js";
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
export type { AppendEntries, InstallSnapshot, Message } from "./messages.js";
export type { ReadOptions } from "./node/calls/waiter.js";
export type {
  RaftNodeDependencies,
  RaftNodeEvent,
  RaftNodeIdentity,
} from "./node/node-dependencies.js";
export { type RaftNodeOptions, raftDefaults } from "./node/node-options.js";
export { openRaftNode } from "./node/open-raft-node.js";
export type { RaftNode } from "./node/raft-node.js";
export { type GroupRecoveryInfo, inspectGroup, recoverGroup } from "./node/recover-group.js";
export { createRaftMetrics, type RaftMetrics } from "./observability/metrics.js";
export type { TraceEvent } from "./trace.js";
export type {
  Commit,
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
export { decodeMessages, encodeMessages } from "./wire/message-codec.js";
