/** Describes a backup. */
export interface BackupInfo {
  /** The name of the cluster that was backed up. */
  readonly cluster: string;
  /** The name of its state machine; null if it has none. */
  readonly stateMachine: string | null;
  /** Set if it is from `defineStateMachine`, whose log is replayed without the application. */
  readonly isTyped?: true;
  /** When the backup was requested, in milliseconds since 1970. */
  readonly createdAt: number;
  /** The last log index that the backup includes. */
  readonly index: number;
  /** The size of the backup. */
  readonly bytes: number;
  /** Absent if it has no replicated files. */
  readonly files?: BackupFiles;
}

/** The replicated files of a backup. */
export interface BackupFiles {
  readonly count: number;
  /** How many of them no member had. After a restore, put each of those again or delete it. */
  readonly lostCount: number;
  /** The names of the first 100 of those. */
  readonly lostNames: readonly string[];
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
  /**
   * False leaves out the replicated files, so `restoreBackup` refuses the result. Default: true.
   */
  readonly files?: boolean;
  /** Called after each chunk of up to 256 KiB. If it throws, the backup fails. */
  readonly onProgress?: (progress: BackupProgress) => void;
}

/**
 * Where a backup is written:
 * - A path in an existing directory. The file has mode 0600, and is replaced atomically after an
 *   fsync. A failure never leaves a partial file there.
 * - A Node.js or web stream. It is ended on success and destroyed on failure. One that has ended,
 *   is locked or was passed to an earlier call fails with `OCTOPII_INVALID_ARGUMENT`.
 */
export type BackupTarget = string | NodeJS.WritableStream | WritableStream<Uint8Array>;

/** A state that a continuous backup can restore. */
export interface BackupMoment {
  /** The last log index that it includes. */
  readonly index: number;
  /** When that entry had been applied, in milliseconds since 1970. */
  readonly time: number;
  /**
   * A store's revision. For any other state machine, the index. In a listing, a store's may include
   * the next 100 ms of writes, which the backup may not have yet.
   */
  readonly revision: number;
}

/** What the leader knows of the continuous backup, and reports to its followers. */
export interface BackupReport {
  /** The end of the backup. Null if it is unknown or empty. */
  position: BackupMoment | null;
  /** Why this cluster may not write to the destination; null if it may, or does not know yet. */
  refusal: string | null;
}

/** The history of a continuous backup that a claim has ended. It can still be restored. */
export interface DisplacedHistory {
  readonly history: number;
  /** The name of the cluster that wrote it. */
  readonly cluster: string;
}
