/** Describes a backup. */
export interface BackupInfo {
  /** The name of the cluster that was backed up. */
  readonly cluster: string;
  /** The name of its state machine; null if it has none. */
  readonly stateMachine: string | null;
  /** When the backup was requested, in milliseconds since 1970. */
  readonly createdAt: number;
  /** The last log index that the backup includes. */
  readonly index: number;
  /** The size of the backup. */
  readonly bytes: number;
}

/** How much of a backup has been transferred. */
export interface BackupProgress {
  readonly transferredBytes: number;
  readonly totalBytes: number;
}

/** Options of `backup()`. */
export interface BackupOptions {
  /** Cancels the backup, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called after each chunk of up to 256 KiB. If it throws, the backup fails. */
  readonly onProgress?: (progress: BackupProgress) => void;
}

/**
 * Where a backup is written:
 * - A path in an existing directory. The file has mode 0600, and is replaced atomically after an
 *   fsync. A failure never leaves a partial file there.
 * - A Node.js or web stream. It is ended on success and destroyed on failure.
 */
export type BackupTarget = string | NodeJS.WritableStream | WritableStream<Uint8Array>;

/** The `backup` option of a node. */
export interface BackupSchedule {
  /** Created if missing. Several nodes may share it. Put it on another disk than the data. */
  readonly directory: string;
  /** The time between backups. Default: 3,600,000, one hour. */
  readonly intervalMs?: number;
  /**
   * How many of this node's backups of the current cluster to keep. Fewer are kept if the volume is
   * full, and more while no majority of the voters confirms this node's state. Default: 24.
   */
  readonly keep?: number;
}
