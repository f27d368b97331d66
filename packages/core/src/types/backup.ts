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

/**
 * Stores the immutable objects of a continuous backup. A name is a path such as `12/log/0034`. A
 * call that has not settled when its signal aborts is abandoned, and may be repeated.
 */
export interface BackupDestination {
  /** Stores an object atomically and durably. It has at most 8 MiB plus one log entry. */
  put(name: string, bytes: Uint8Array, signal?: AbortSignal): Promise<void>;
  /** Resolves to null if the object does not exist. */
  get(name: string, signal?: AbortSignal): Promise<Uint8Array | null>;
  /**
   * Yields the names in `folder` that follow `after`, in ascending order and without the folder.
   */
  list(folder: string, after?: string, signal?: AbortSignal): AsyncIterable<string>;
  /** Succeeds if the object does not exist. */
  delete(name: string, signal?: AbortSignal): Promise<void>;
}

/** Where a continuous backup is stored. */
export interface BackupSource {
  /**
   * A directory that all nodes share, `s3://bucket/prefix`, or your own storage. S3 needs the
   * package `@aws-sdk/client-s3`, and takes the URL parameters `endpoint` and `region`.
   */
  readonly destination: string | BackupDestination;
  /**
   * The age identity (`AGE-SECRET-KEY-1…`) that decrypts the backup, or the text of a key file with
   * several. A node needs it only for `restoreIfEmpty`. Unencrypted objects are read too.
   */
  readonly privateKey?: string | undefined;
}

/** The `backup` option of a node. Give every node the same one. */
export interface ContinuousBackupOptions extends BackupSource {
  /**
   * Encrypts the objects to this age recipient (`age1…`), or to several on separate lines. Needs
   * the package `age-encryption`. Default: no encryption.
   */
  readonly publicKey?: string | undefined;
  /** How long each moment stays restorable. Default: 604,800,000, one week. */
  readonly retentionMs?: number;
  /** How far a healthy backup may be behind. Uploads start after half of it. Default: 5,000. */
  readonly maxLagMs?: number;
  /**
   * Makes the only node of a cluster restore the newest state if its data directory is empty.
   * Default: false.
   */
  readonly restoreIfEmpty?: boolean;
}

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

/** What a continuous backup has of one cluster ID. A restore or a recovery starts a new history. */
export interface BackupHistory {
  readonly cluster: string;
  readonly clusterId: number;
  /** The periods in which every moment can be restored, oldest first. */
  readonly ranges: readonly { readonly from: BackupMoment; readonly to: BackupMoment }[];
}
