import { getErrorMessage } from "@octopii/common";
import type { FileSystem, NodeId } from "@octopii/interfaces";
import { CoreError, isCoreError } from "../../types/errors.js";
import type { PersistedPeers, StorageIdentity } from "../../types/storage-identity.js";
import {
  type DirectoryIdentity,
  identityFile,
  ifMissing,
  mismatchError,
  readIdentity,
  writeIdentity,
} from "./identity-file.js";

/** The node that opens a data directory. */
export interface DirectoryOwner {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /** Sorted fingerprints of the authorities it trusts; null if it has no credentials. */
  readonly authorities: readonly string[] | null;
  /** The identity to write if the directory is unclaimed. */
  readonly initialIdentity: Pick<StorageIdentity, "storageId" | "clusterId" | "isInitialMember">;
}

/**
 * A node's data directory. Records which node owns it and which log it contains. Rejecting a wrong
 * directory or a missing log keeps a node from losing its votes and acknowledged entries unnoticed.
 */
export class DataDirectory {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #owner: DirectoryOwner;
  #identity: DirectoryIdentity | null = null;
  /** Serializes writes. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(fileSystem: FileSystem, path: string, user: DirectoryOwner) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    this.#owner = user;
  }

  /** The directory of the WAL. */
  get logPath(): string {
    return `${this.#path}/log`;
  }

  /** The recorded log ID, or null if there is none yet. Valid after {@link check}. */
  get expectedLogId(): string | null {
    return this.#identity?.log ?? null;
  }

  /** The random ID of this directory. Valid after {@link claim}. */
  get storageId(): number {
    return this.#identity?.storageId ?? 0;
  }

  /** The recorded peers. Valid after {@link claim}. */
  get persistedPeers(): PersistedPeers {
    const { clusterId = 0, isInitialMember = false, peers } = this.#identity ?? {};
    return { clusterId, isInitialMember, storageIds: new Map(peers) };
  }

  /**
   * Checks that the directory belongs to this node or is unclaimed. Writes nothing.
   * @throws {CoreError} `DATA_DIRECTORY_MISMATCH` or `DIRECTORY_UNUSABLE`.
   */
  async check(): Promise<void> {
    this.#identity = await readIdentity(this.#fileSystem, this.#path).catch((error: unknown) =>
      this.#unusable(error),
    );
    if (this.#identity !== null) return this.#checkOwner(this.#identity);
    const names = await this.#fileSystem.readDirectory(this.logPath).catch(ifMissing<string[]>([]));
    if (names.length === 0) return;
    throw mismatchError(
      `${this.#path} contains a log but no ${identityFile}, so its owner is unknown. Restore that file, or use another directory.`,
    );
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
   * Durably records the log's ID and the currently trusted authorities. Call it after the log is
   * durable and before the node votes or acknowledges anything, so that a later loss of the log is
   * detected.
   */
  async record(logId: string): Promise<void> {
    const { authorities = null, log } = this.#identity ?? {};
    const isSame =
      this.#owner.authorities === null || sameItems(this.#owner.authorities, authorities ?? []);
    if (log !== logId || !isSame) await this.#write({ log: logId });
  }

  /**
   * Updates the bootstrap identity from the current options, which an operator may have corrected.
   * Call it only while the log is empty.
   */
  async reinitialize(): Promise<void> {
    const { clusterId, isInitialMember } = this.#owner.initialIdentity;
    if (
      this.#identity?.clusterId !== clusterId ||
      this.#identity.isInitialMember !== isInitialMember
    )
      await this.#write({ clusterId, isInitialMember });
  }

  /** Makes this node the initial member of a new cluster that is unrelated to the old members. */
  async startNewCluster(): Promise<void> {
    const { storageId, clusterId } = this.#owner.initialIdentity;
    // Derive a fresh cluster ID from the random ID that a new directory would get.
    await this.#write({
      clusterId: (storageId ^ clusterId) >>> 0 || 1,
      isInitialMember: true,
      peers: [],
    });
  }

  /** Durably records the known peers. */
  savePeers({ clusterId, storageIds }: PersistedPeers): Promise<void> {
    return this.#write({ clusterId, peers: [...storageIds] });
  }

  /**
   * Builds the error for a log that is not the recorded one.
   * @param lostData - It is the recorded log, but a repair lost data.
   */
  logMissingError(cause: unknown, lostData: boolean): CoreError {
    const { cluster, nodeId } = this.#owner;
    const log = `The log of node ${nodeId} of cluster ${cluster} in ${this.logPath}`;
    const message = lostData
      ? `${log} lost data in a repair, so the node may have lost votes and acknowledged entries. Replace it with a node that has a new ID and an empty directory: run "octopii members replace" or call replaceMember().`
      : `${log} is missing or is a different log, so the node has lost its votes and acknowledged entries. Restore the log as it was when the node last ran, or remove the node from the cluster and add a new one with a different ID.`;
    return new CoreError("OCTOPII_CORE_LOG_MISSING", message, { cause });
  }

  /** Builds the error for a member that has recorded a different storage ID for this node. */
  storageMismatchError(member: NodeId): CoreError {
    const { cluster, nodeId } = this.#owner;
    const message = `Node ${nodeId} of cluster ${cluster} has lost its votes and acknowledged entries: node ${member} knows it with a different data directory than ${this.#path}. Restore the directory as it was when the node last ran, or remove the node from the cluster and let it join again with an empty directory.`;
    return new CoreError("OCTOPII_CORE_LOG_MISSING", message, { details: { member } });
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
      throw mismatchError(
        `${this.#path} belongs to ${owner}, not to ${wanted}. Give each node its own directory.`,
      );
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

  #write(
    changes: Partial<Pick<DirectoryIdentity, "log" | "clusterId" | "isInitialMember" | "peers">>,
  ): Promise<void> {
    const { cluster, nodeId, authorities: trusted, initialIdentity } = this.#owner;
    const authorities = trusted ?? this.#identity?.authorities;
    const owner = { cluster, nodeId, ...(authorities !== undefined && { authorities }) };
    const write = async (): Promise<void> => {
      const identity = { ...initialIdentity, peers: [], ...this.#identity, ...owner, ...changes };
      await writeIdentity(this.#fileSystem, this.#path, identity);
      this.#identity = identity;
    };
    const written = this.#written.then(write);
    this.#written = written.catch(() => undefined);
    return written;
  }
}

function sameItems(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((item) => b.includes(item));
}
