/**
 * Continuous backup: a cluster writes its snapshots and its log to a directory or to S3, so that
 * any recent moment can be restored.
 *
 * @packageDocumentation
 */

export type { BackupMoment } from "@octopii/core/internal";
export { continuousBackup } from "./continuous-backup.ts";
export { deleteBackupHistory } from "./delete-backup-history.ts";
export { downloadHistory } from "./download-history.ts";
export { listBackups } from "./list-backups.ts";
export { type ReplayInfo, replayBackup } from "./replay-backup.ts";
export type {
  BackupDestination,
  BackupHistory,
  BackupSource,
  ContinuousBackupOptions,
  ReplayOptions,
} from "./types.ts";
