import { adaptLogger, noopLogger } from "@octopii/common";
import type {
  Clock,
  FileSystem,
  Logger,
  NodeId,
  Random,
  Scheduler,
  WriteAheadLog,
} from "@octopii/interfaces";
import type { Entry } from "@octopii/raft";
import { nodeFileSystem, systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { FileSnapshotStorage } from "../storage/file-snapshot-storage.ts";

/** Names a member and its files. */
export interface StorageOptions {
  /** The cluster's name, as in the members' certificates. */
  readonly cluster: string;
  /** This node's ID, as in its certificate. */
  readonly id: NodeId;
  /** The data directory, created if missing. Each node needs its own. */
  readonly directory: string;
  /** The size at which Walrus seals a log segment. Default: 64 MiB. */
  readonly logSegmentBytes?: number;
}

/**
 * Opens the write-ahead log in `directory`, or durably creates one if that is empty. The member has
 * created and locked the directory, and closes the log. To quarantine a damaged log, it moves every
 * file out of the directory and calls this function again.
 * @throws an error with the code `OCTOPII_WALRUS_CORRUPT` to have the log quarantined and repaired.
 *   Any other error fails the start.
 */
export type OpenLog = (options: {
  readonly directory: string;
  /** The largest entry that the log must accept. */
  readonly maxRecordBytes: number;
  /** The size of the pending writes that the log must accept. */
  readonly maxQueuedBytes: number;
}) => Promise<WriteAheadLog>;

/** The I/O of a member's storage. The first four default to the system's. */
export interface StorageDependencies {
  readonly fileSystem?: FileSystem;
  readonly clock?: Clock;
  readonly scheduler?: Scheduler;
  readonly random?: Random;
  /** Default: a running member prints warnings to stderr, and a recovery logs nothing. */
  readonly logger?: Logger;
  /**
   * Replaces Walrus with another write-ahead log. A directory that was created with this dependency
   * is refused without it, and the reverse. Default: the log is Walrus.
   */
  readonly openLog?: OpenLog | undefined;
}

/** Identifies the owner of a data directory further than its cluster name and node ID do. */
export interface DirectoryOwner {
  /**
   * The fingerprints of the trusted certificate authorities. A directory that has trusted none of
   * them is refused, because it belongs to another cluster with this name. Default: not compared.
   */
  readonly authorities?: readonly string[] | undefined;
  /** The state machine's name. It is recorded, and peers with another one are rejected. */
  readonly stateMachine?: string | undefined;
  /** Throws to refuse a directory with this recorded owner. Nothing has been written yet. */
  check?(recorded: {
    readonly cluster: string;
    readonly nodeId: NodeId;
    readonly stateMachine: string | undefined;
    /** False if the directory was claimed, but has never belonged to a cluster. */
    readonly hasData: boolean;
  }): void;
  /** Decides whether a directory of format 1 can be converted. Default: it can. */
  readonly oldData?: OldDataCheck | undefined;
  /**
   * The `clusterVersion` that a conversion records. The builds of format 1 apply some entries
   * differently, and announce no version, so a higher one than 1 rejects them as peers. Default: 1.
   */
  readonly convertedVersion?: number;
  /** Reads the snapshot and the later entries that a forced recovery would keep, before it acts. */
  inspectKept?(
    snapshot: AsyncIterable<Uint8Array> | null,
    entries: AsyncIterable<Entry>,
  ): Promise<void>;
}

/** Each method throws if the state machine cannot read the data. */
export interface OldDataCheck {
  checkSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  checkCommand(data: Uint8Array): void;
}

/** {@link StorageDependencies} with the defaults filled in. */
export type ResolvedStorageDependencies = Required<Omit<StorageDependencies, "openLog">> &
  Pick<StorageDependencies, "openLog">;

/** The options and dependencies for opening a member's files. */
export interface StorageContext {
  readonly config: StorageOptions;
  readonly dependencies: ResolvedStorageDependencies;
}

/** Fills in the defaults. */
export function resolveStorageDependencies(
  provided: StorageDependencies,
): ResolvedStorageDependencies {
  return {
    fileSystem: provided.fileSystem ?? nodeFileSystem,
    clock: provided.clock ?? systemClock,
    scheduler: provided.scheduler ?? systemScheduler,
    random: provided.random ?? systemRandom,
    logger: adaptLogger(provided.logger ?? noopLogger),
    openLog: provided.openLog,
  };
}

/**
 * Creates the member's snapshot storage. Performs no I/O.
 * @param directory - The data directory, or a folder of its quarantine.
 */
export function createSnapshotStorage(
  { config, dependencies: { fileSystem, logger } }: StorageContext,
  directory: string = config.directory,
): FileSnapshotStorage {
  return new FileSnapshotStorage(`${directory}/snapshots`, fileSystem, logger);
}
