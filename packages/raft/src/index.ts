/**
 * Raft consensus for Node.js: a node that runs with your storage, network and state machine. To
 * write your own driver, use `@octopii/raft/core`.
 *
 * @packageDocumentation
 */

export type { DecodeOutcome } from "./configuration/bytes.ts";
export {
  type Configuration,
  type ConfigurationChange,
  decodeConfiguration,
  emptyConfiguration,
  encodeConfiguration,
  listMembers,
} from "./configuration/index.ts";
export type { RaftStatus } from "./core/input-output.ts";
export { isRaftError, RaftError, type RaftErrorCode } from "./errors.ts";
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
} from "./interfaces.ts";
export type { AppendEntries, InstallSnapshot, Message } from "./messages.ts";
export type { ReadOptions } from "./node/calls/waiter.ts";
export type {
  RaftNodeDependencies,
  RaftNodeEvent,
  RaftNodeIdentity,
} from "./node/node-dependencies.ts";
export { type RaftNodeOptions, raftDefaults } from "./node/node-options.ts";
export { openRaftNode } from "./node/open-raft-node.ts";
export type { RaftNode } from "./node/raft-node.ts";
export { type GroupRecoveryInfo, inspectGroup, recoverGroup } from "./node/recover-group.ts";
export { createRaftMetrics, type RaftMetrics } from "./observability/metrics.ts";
export type { TraceEvent } from "./trace.ts";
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
} from "./types.ts";
export { decodeMessages, encodeMessages } from "./wire/message-codec.ts";
