import {
  getErrorMessage,
  hashFnv1a,
  ifMissing,
  readU32,
  readU64,
  writeU32,
  writeU64,
} from "@octopii/common";
import type { FileSystem, NodeId } from "@octopii/interfaces";
import type { BootstrapState } from "@octopii/raft-server/internal";
import { CoreError, isCoreError } from "../../types/errors.js";
import { stateMachineMismatchError } from "../../types/state-machine.js";
import {
  type DirectoryIdentity,
  identityFile,
  mismatchError,
  readIdentity,
  writeIdentity,
} from "./identity-file.js";
import { Quarantine } from "./quarantine.js";

/** `index u64, checksum u32`, little-endian. */
const markerBytes = 12;

/** A valid ID that no log has. */
const noLogId = "0".repeat(32);

/** The cluster name of a store's node that no option makes a member of a cluster. */
export const singleNodeCluster = "development";

/** The node that opens a data directory. */
export interface DirectoryOwner {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /** Sorted fingerprints of the authorities it trusts; null if it has no credentials. */
  readonly authorities: readonly string[] | null;
  /** The state machine's name: empty if it has none, and null for a tool that runs none. */
  readonly stateMachine: string | null;
  /** The storage ID of a directory that is claimed or quarantined. */
  readonly newStorageId: number;
}

/**
 * A node's data directory. Records which node owns it and which log it contains. The records reveal
 * a wrong directory or a missing log.
 */
export class DataDirectory {
  readonly quarantine: Quarantine;
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  #owner: DirectoryOwner;
  readonly #appliedMarker: AppliedMarker;
  #appliedIndex = 0;
  #identity: DirectoryIdentity | null = null;
  /** Serializes writes. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(fileSystem: FileSystem, path: string, user: DirectoryOwner) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    this.#owner = user;
    this.#appliedMarker = new AppliedMarker(fileSystem, path);
    this.quarantine = new Quarantine(fileSystem, path);
  }

  /** The directory of the WAL. */
  get logPath(): string {
    return `${this.#path}/log`;
  }

  /** The recorded log ID, or null if there is none yet. Valid after {@link check}. */
  get expectedLogId(): string | null {
    return this.#identity?.log ?? null;
  }

  /** The durable state. Valid after {@link check}. */
  get state(): BootstrapState {
    const storageId = this.#owner.newStorageId;
    return (
      this.#identity ?? {
        storageId,
        clusterId: 0,
        hasHistory: false,
        peers: [],
        bootstrapStorageIds: [],
      }
    );
  }

  /**
   * Checks that the directory belongs to this node or is unclaimed. Writes nothing.
   * @returns A description of the damage, if the files must be quarantined; otherwise null.
   * @throws {CoreError} `DATA_DIRECTORY_MISMATCH` or `DIRECTORY_UNUSABLE`.
   */
  check(): Promise<string | null> {
    return this.#check().catch((error: unknown) => this.#unusable(error));
  }

  async #check(): Promise<string | null> {
    const identity = await readIdentity(this.#fileSystem, this.#path);
    if (identity === "corrupt") return `${this.#path}/${identityFile} is corrupt.`;
    this.#identity = identity;
    if (identity !== null) this.#checkOwner(identity);
    if (identity?.hasHistory === true || identity?.backup !== undefined)
      this.#checkStateMachine(identity.stateMachine);
    if (await this.quarantine.isInterrupted())
      return `Moving the damaged files of ${this.#path} was interrupted.`;
    if (identity !== null || !(await this.quarantine.hasFiles())) return null;
    return `${this.#path} contains data but no ${identityFile}.`;
  }

  /**
   * Moves all data into the quarantine and durably records the loss. The log must be closed.
   * @returns The folder that holds the files.
   * @throws {CoreError} `DIRECTORY_UNUSABLE`, also if another process has locked the log.
   */
  async quarantineFiles(): Promise<string> {
    try {
      await this.#fileSystem.makeDirectory(this.logPath);
      const lock = await this.#fileSystem.lock(this.logPath);
      try {
        await lock.confirm();
        return await this.quarantine.moveFiles(() => {
          const { clusterId, peers, backup } = this.state;
          // A node records its cluster ID before it votes, so this file shows if it has.
          // A restored node must not bootstrap an empty cluster either.
          const hasHistory =
            this.#identity?.hasHistory !== false || clusterId !== 0 || backup !== undefined;
          this.#identity = null;
          return this.update({ clusterId, peers, hasHistory });
        });
      } finally {
        await lock.release();
      }
    } catch (error) {
      return this.#unusable(error);
    }
  }

  /** Durably records this node as the owner, if the directory is unclaimed. */
  async claim(): Promise<void> {
    if (this.#identity !== null) return;
    await this.#fileSystem
      .makeDirectory(this.#path)
      .catch((error: unknown) => this.#unusable(error));
    await this.#write({});
  }

  /**
   * Durably records the log's ID, the state machine's name and the currently trusted authorities.
   * Call it after the log is durable and before the node votes or acknowledges anything, so that a
   * later loss of the log is detected.
   */
  async record(logId: string): Promise<void> {
    const { authorities = null, log, stateMachine } = this.#identity ?? {};
    const isSame =
      this.#owner.authorities === null || sameItems(this.#owner.authorities, authorities ?? []);
    const isRenamed = (this.#owner.stateMachine ?? stateMachine) !== stateMachine;
    if (log !== logId || !isSame || isRenamed) await this.#write({ log: logId });
  }

  /** Durably records rotated authorities, so that the node can restart with only those. */
  async recordAuthorities(authorities: readonly string[] | null): Promise<void> {
    if (authorities === null || sameItems(authorities, this.#identity?.authorities ?? [])) return;
    this.#owner = { ...this.#owner, authorities };
    await this.#write({});
  }

  /** The applied index that an earlier run recorded, or 0. Valid after {@link verifyLogEnd}. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** @throws {CoreError} `LOG_MISSING` if the log ends before an entry that was applied. */
  async verifyLogEnd(lastIndex: number): Promise<void> {
    this.#appliedIndex = await this.#appliedMarker.read(this.logScope);
    if (lastIndex >= this.#appliedIndex) return;
    const message = `The log in ${this.logPath} ends at entry ${lastIndex}, but this node had applied entry ${this.#appliedIndex}. Restore the log, or start the node so that the leader repairs it.`;
    throw new CoreError("OCTOPII_CORE_LOG_MISSING", message);
  }

  /** Records, without an fsync, an index that is applied and durable in the log. */
  recordAppliedIndex(index: number): Promise<void> {
    return this.#enqueue(() => this.#appliedMarker.write(this.logScope, index));
  }

  /** Changes whenever the log may legitimately shrink: after a quarantine or a forced recovery. */
  get logScope(): string {
    return `${this.state.clusterId} ${this.state.storageId} ${this.expectedLogId}`;
  }

  /** Makes this node the only member of a new cluster that is unrelated to the old members. */
  startNewCluster(): Promise<void> {
    const clusterId = this.#owner.newStorageId;
    return this.update({ clusterId, hasHistory: true, peers: [], bootstrapStorageIds: [] });
  }

  /** Makes the next start quarantine the files, and recover from whichever cluster dials it. */
  disownLog(): Promise<void> {
    return this.#write({ log: noLogId, clusterId: 0, hasHistory: true });
  }

  /** Claims a directory whose log and snapshot come from the backup with this checksum. */
  recordRestore(logId: string, backup: string, bootstrapSize: number): Promise<void> {
    return this.#write({ log: logId, backup, bootstrapSize });
  }

  /** Durably changes the state. */
  update(changes: Partial<BootstrapState>): Promise<void> {
    return this.#write(changes);
  }

  /**
   * Builds the error for a log that is not the recorded one.
   * @param lostData - It is the recorded log, but a repair lost data.
   */
  logMissingError(cause: unknown, lostData: boolean): CoreError {
    const { cluster, nodeId } = this.#owner;
    const problem = lostData ? "lost data in a repair" : "is missing or is a different log";
    const message = `The log of node ${nodeId} of cluster ${cluster} in ${this.logPath} ${problem}. Restore it, or start the node so that the leader repairs it.`;
    return new CoreError("OCTOPII_CORE_LOG_MISSING", message, { cause });
  }

  /** Resolves when all pending writes have finished. */
  async drain(): Promise<void> {
    await this.#written;
  }

  /** Rethrows a file system error as `DIRECTORY_UNUSABLE`. */
  #unusable(error: unknown): never {
    if (isCoreError(error)) throw error;
    const why = getErrorMessage(error);
    const message = `Cannot use the data directory ${this.#path}: ${why}. Use a directory that this process can create, read and write.`;
    throw new CoreError("OCTOPII_CORE_DIRECTORY_UNUSABLE", message, { cause: error });
  }

  #checkOwner({ cluster, nodeId, authorities }: DirectoryIdentity): void {
    const user = this.#owner;
    if (cluster !== user.cluster || nodeId !== user.nodeId) {
      const owner = `node ${nodeId} of cluster ${cluster}`;
      const wanted = `node ${user.nodeId} of cluster ${user.cluster}`;
      const remedy = getOwnerRemedy(cluster, user.cluster);
      throw mismatchError(`${this.#path} belongs to ${owner}, not to ${wanted}. ${remedy}`);
    }
    if (
      authorities === undefined ||
      user.authorities === null ||
      authorities.some((one) => user.authorities?.includes(one))
    )
      return;
    throw mismatchError(
      `${this.#path} belongs to node ${nodeId} of another cluster named ${cluster}: it trusted none of the given authorities. Give each node its own directory. If you replaced the CA, start once with both the old and the new one in authorities.`,
    );
  }

  #checkStateMachine(recorded: string | undefined): void {
    const name = this.#owner.stateMachine;
    if (name === null || recorded === undefined || name === recorded) return;
    // An application may name its state machine later. The built-in ones have always had names.
    if (recorded === "" && !name.startsWith("octopii.")) return;
    throw stateMachineMismatchError(
      `${this.#path} holds the data of`,
      recorded || undefined,
      name || undefined,
      "Start the node with that state machine, or use another directory",
    );
  }

  #write(changes: Partial<BootstrapState & Pick<DirectoryIdentity, "log">>): Promise<void> {
    const { cluster, nodeId, authorities: trusted } = this.#owner;
    const authorities = trusted ?? this.#identity?.authorities;
    const stateMachine = this.#owner.stateMachine ?? this.#identity?.stateMachine;
    const owner = {
      cluster,
      nodeId,
      ...(authorities !== undefined && { authorities }),
      ...(stateMachine !== undefined && { stateMachine }),
    };
    return this.#enqueue(async () => {
      const identity = { ...this.state, ...owner, ...changes };
      await writeIdentity(this.#fileSystem, this.#path, identity);
      this.#identity = identity;
    });
  }

  #enqueue(write: () => Promise<void>): Promise<void> {
    const written = this.#written.then(write);
    this.#written = written.catch(() => undefined);
    return written;
  }
}

function getOwnerRemedy(recorded: string, wanted: string): string {
  if (recorded === singleNodeCluster && wanted !== singleNodeCluster)
    return 'It holds the data of a single node, so keep it. To move the data to a cluster, take a backup of the single node, and call restoreNode() on every member with an empty directory; see "Grow from one node to three" in the operations guide.';
  if (wanted === singleNodeCluster && recorded !== singleNodeCluster)
    return "A node with only a directory is a single node. To start the member, also set OCTOPII_ID, OCTOPII_CLUSTER, OCTOPII_MEMBERS and OCTOPII_CERTIFICATES.";
  return "Give each node its own directory.";
}

function sameItems(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((item) => b.includes(item));
}

/**
 * The file `applied`, which holds a recent applied index. Applied entries are committed and
 * durable, so a log that ends before that index has lost data. The log reports corruption itself,
 * but an end that was cut off or zeroed, or an older copy of its files, looks like a crash.
 *
 * The file is never fsynced: an outdated, torn or missing marker only detects less. Its checksum
 * covers a `scope`, so that the marker of another log or cluster is ignored.
 */
class AppliedMarker {
  readonly #fileSystem: FileSystem;
  readonly #path: string;

  /** @param directory - The data directory. */
  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#path = `${directory}/applied`;
  }

  /** Returns the recorded index, or 0 if there is no valid one. */
  async read(scope: string): Promise<number> {
    const file = await this.#fileSystem.open(this.#path, { mode: "read" }).catch(ifMissing(null));
    if (file === null) return 0;
    const bytes = new Uint8Array(markerBytes);
    try {
      await file.read(bytes, 0);
    } finally {
      await file.close();
    }
    const index = readU64(bytes, 0);
    return readU32(bytes, 8) === hashFnv1a(`${scope} ${index}`) ? index : 0;
  }

  async write(scope: string, index: number): Promise<void> {
    const bytes = new Uint8Array(markerBytes);
    writeU64(bytes, 0, index);
    writeU32(bytes, 8, hashFnv1a(`${scope} ${index}`));
    const file =
      (await this.#fileSystem.open(this.#path, { mode: "readWrite" }).catch(ifMissing(null))) ??
      (await this.#fileSystem.open(this.#path, { mode: "create" }));
    try {
      await file.write([bytes], 0);
    } finally {
      await file.close();
    }
  }
}
