/**
 * The hooks for a layer that is built on a node, as `@octopii/store` is. An application with its
 * own state machine needs only `@octopii/core`.
 *
 * @packageDocumentation
 */

export { writeFile } from "../client/write-backup.js";
export { historyMethod } from "../protocol/methods.js";
export { BackupReplica, type ReplicaSource } from "../server/backup/backup-replica.js";
export { readBackupState } from "../server/backup/restore-backup.js";
export { createEmbeddedNode } from "../server/create-node.js";
export type { EmbeddedNode, LeaderCallOptions } from "../server/node.js";
export type { EmbeddedNodeDependencies, ReplicatedTime } from "../server/options/dependencies.js";
export { nodeOptionNames } from "../server/options/resolve-options.js";
export type { BackupMoment } from "../types/backup.js";
export type {
  BackedUpNode,
  BackupExtension,
  BackupHost,
  ConfiguredBackup,
  RunningBackup,
} from "../types/backup-extension.js";
export type { EmbeddedStateMachine, StateIntegrity } from "../types/state-machine.js";
