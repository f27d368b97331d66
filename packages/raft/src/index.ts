/**
 * Raft consensus for Node.js: a pure core that turns inputs into outputs, and a driver that
 * connects it to your storage, network and state machine.
 *
 * @packageDocumentation
 */

export { InvariantError } from "./assert.js";
// For implementing storage or a network, or for driving the core directly.
export {
  type ConfigChangeError,
  type ConfigChangeErrorCode,
  type Configuration,
  type ConfigurationChange,
  type DecodeOutcome,
  decodeConfiguration,
  decodeConfigurationChange,
  emptyConfiguration,
  encodeConfiguration,
  encodeConfigurationChange,
  findChangeError,
  findConfigurationError,
  isJoint,
  leaveJointChange,
  listMembers,
  type MemberChange,
  type MemberChangeType,
  maxChangeContextBytes,
  maxConfigurationChanges,
  maxConfigurationMembers,
  type Transition,
} from "./configuration/index.js";
export type {
  Applied,
  ApplyRange,
  ChangeRejection,
  ChangeRequest,
  ChangeResult,
  FetchedEntries,
  FetchRequest,
  LogWrite,
  PeerProgress,
  ProposalResult,
  RaftInput,
  RaftOutput,
  RaftStatus,
  ReadReady,
  ReadRequest,
  SnapshotReport,
} from "./core/input-output.js";
export { RaftCore, type RaftCoreStart } from "./core/raft-core.js";
// For running a group.
export { isRaftError, RaftError, type RaftErrorCode, type RaftErrorOptions } from "./errors.js";
export type {
  LogStorage,
  PeerNetwork,
  PeerReceiver,
  ResumePoint,
  SnapshotStorage,
  SnapshotWriter,
  StateMachine,
  StoredLog,
} from "./interfaces.js";
export type { LogStart } from "./log/raft-log.js";
export type {
  AppendEntries,
  AppendEntriesResponse,
  ApplyProgress,
  ForwardProposals,
  ForwardProposalsResponse,
  ForwardRejection,
  Heartbeat,
  HeartbeatResponse,
  InstallSnapshot,
  Message,
  MessageType,
  PreVote,
  PreVoteResponse,
  ProposalRejection,
  Quiesce,
  ReadIndexRequest,
  ReadIndexResponse,
  ReadRejection,
  Recover,
  RecoverResponse,
  RequestVote,
  RequestVoteResponse,
  SnapshotPrefix,
  SnapshotResumeOffset,
  TimeoutNow,
  Wake,
} from "./messages.js";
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
  raftNodeDefaults,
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
export {
  type RaftCoreConfig,
  type RaftCoreOptions,
  raftCoreDefaults,
  resolveRaftCoreOptions,
} from "./options.js";
export type * from "./trace.js";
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
