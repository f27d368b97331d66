/**
 * Continuous backup: a cluster writes its snapshots and its log to a directory or to S3, so that
 * any recent moment can be restored.
 *
 * @packageDocumentation
 */

export type { BackupMoment } from "@octopii/core/internal";
export { continuousBackup } from "./continuous-backup.js";
export { deleteBackupHistory } from "./delete-backup-history.js";
export { downloadHistory } from "./download-history.js";
export { listBackups } from "./list-backups.js";
export { type ReplayInfo, replayBackup } from "./replay-backup.js";
export type {
  BackupDestination,
  BackupHistory,
  BackupSource,
  ContinuousBackupOptions,
  ReplayOptions,
} from "./types.js";
