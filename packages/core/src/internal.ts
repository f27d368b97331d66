/**
 * What the store, the backup, the CLI and the simulator need beyond the public API. It may change
 * in any release.
 *
 * @packageDocumentation
 */

export { writeFile } from "./client/write-backup.js";
export { isMatching } from "./cluster/leadership/choose-leaders.js";
export { callByName, listHandlers } from "./machines/typed/call-by-name.js";
export { decodeTypedState } from "./machines/typed/decode-typed-state.js";
export type { MessageTap } from "./network/network-faults.js";
export { createEmbeddedNode } from "./node/create-node.js";
export type { EmbeddedNode } from "./node/node.js";
export type { EmbeddedNodeDependencies } from "./options/dependencies.js";
export { nodeOptionNames } from "./options/resolve-options.js";
export { rethrowQueryError } from "./protocol/encode-rejection.js";
export { isCallErrorCode, toCallerError } from "./protocol/error-mapping.js";
export { type FileContent, type FileRecord, getStageIndex } from "./protocol/file-entry.js";
export { historyMethod } from "./protocol/methods.js";
export { RetryState } from "./protocol/retry.js";
export type { Session } from "./protocol/session.js";
export { createStoredCodec } from "./protocol/stored-codec.js";
export type { LogEntry } from "./replication/log-entries.js";
export {
  describeFiles,
  encodeFiles,
  LostFileError,
  splitFile,
} from "./storage/backup/backup-files.js";
export { BackupReplica, type ReplicaSource } from "./storage/backup/backup-replica.js";
export {
  beginRestore,
  countBackupFiles,
  readBackupState,
} from "./storage/backup/restore-backup.js";
export type { StorageDependencies } from "./storage/directory/recover-cluster.js";
export type {
  BackupFiles,
  BackupInfo,
  BackupMoment,
  BackupProgress,
  DisplacedHistory,
} from "./types/backup.js";
export type {
  BackedUpNode,
  BackupExtension,
  ConfiguredBackup,
  RunningBackup,
} from "./types/backup-extension.js";
export { type CoreError, configurationError } from "./types/errors.js";
export {
  type ExecutorHooks,
  type ExecutorHost,
  executorKey,
  getExecutorHooks,
} from "./types/executor-hooks.js";
export type { FileInfo } from "./types/files.js";
export type { NodeTuning, TransportOptions } from "./types/node-options.js";
export type {
  Rollout,
  RolloutController,
  StepContext,
  StoredVersion,
  VoterCode,
} from "./types/rollout.js";
export type { EmbeddedStateMachine, StateIntegrity } from "./types/state-machine.js";
export { listBatchProblems } from "./types/state-machine.js";
export type {
  Instrumentation,
  MemberStatus,
  MetricSample,
  NodeStatus,
  PeerProgress,
} from "./types/status.js";
