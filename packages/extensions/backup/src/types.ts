import type { BackupMoment } from "@octopii/core/embedding";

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

/** What a continuous backup has of one cluster ID. A restore or a recovery starts a new history. */
export interface BackupHistory {
  readonly cluster: string;
  readonly clusterId: number;
  /** The periods in which every moment can be restored, oldest first. */
  readonly ranges: readonly { readonly from: BackupMoment; readonly to: BackupMoment }[];
}
