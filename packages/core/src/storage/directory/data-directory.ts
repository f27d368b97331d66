import { getErrorMessage } from "@octopii/common";
import type { FileSystem, NodeId } from "@octopii/interfaces";
import { CoreError, isCoreError } from "../../types/errors.js";
import type { PersistedPeers, StorageIdentity } from "../../types/storage-identity.js";
import {
  type DirectoryIdentity,
  foreign,
  identityFile,
  ifMissing,
  readIdentity,
  writeIdentity,
} from "./identity-file.js";

/** Who wants a data directory. */
export interface DirectoryUser {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /** Fingerprints of the authorities that its credentials trust, sorted; null if it has no credentials. */
  readonly authorities: readonly string[] | null;
  /** For a directory that is nobody's yet: what will tell it from another, and with whom the node begins. */
  readonly origin: Pick<StorageIdentity, "storageId" | "clusterId" | "isInitialMember">;
}

/**
 * A node's directory: whose it is, and which log is in it. That the wrong directory is refused, and one that has lost its log, is what
 * keeps a node from forgetting its votes and what it acknowledged.
 */
export class DataDirectory {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #user: DirectoryUser;
  #identity: DirectoryIdentity | null = null;
  /** Each write waits for the one before. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(fileSystem: FileSystem, path: string, user: DirectoryUser) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    this.#user = user;
  }

  /** Where the log is kept. */
  get logPath(): string {
    return `${this.#path}/log`;
  }

  /** The id of the log that must be there; null if none was recorded yet. Known after {@link check}. */
  get expectedLogId(): string | null {
    return this.#identity?.log ?? null;
  }

  /** What tells this directory from others. Known after {@link claim}. */
  get storageId(): number {
    return this.#identity?.storageId ?? 0;
  }

  /** Whom the node has met. Known after {@link claim}. */
  get persistedPeers(): PersistedPeers {
    const { clusterId = 0, isInitialMember = false, peers } = this.#identity ?? {};
    return { clusterId, isInitialMember, storageIds: new Map(peers) };
  }

  /**
   * Checks that the directory is this node's, or nobody's yet. Changes nothing.
   * @throws {CoreError} `DATA_DIRECTORY_MISMATCH`, naming the owner; `DIRECTORY_UNUSABLE`.
   */
  async check(): Promise<void> {
    this.#identity = await readIdentity(this.#fileSystem, this.#path).catch((error: unknown) =>
      this.#unusable(error),
    );
    if (this.#identity !== null) return this.#checkOwner(this.#identity);
    const names = await this.#fileSystem.readDirectory(this.logPath).catch(ifMissing<string[]>([]));
    if (names.length === 0) return;
    throw foreign(
      `${this.#path} holds a log but no ${identityFile}, so nobody can tell whose it is; restore that file, or choose another directory.`,
    );
  }

  /** Writes this node's name into the directory if it is nobody's, durably. */
  async claim(): Promise<void> {
    if (this.#identity !== null) return;
    await this.#fileSystem
      .makeDirectory(this.#path)
      .catch((error: unknown) => this.#unusable(error));
    await this.#write({});
  }

  /**
   * Records, durably, which log is in the directory and which authorities the node trusts now. Needs to be done when the log is durable,
   * and before the node takes part: what it promises from then on is lost with this log.
   */
  async record(logId: string): Promise<void> {
    const { authorities = null, log } = this.#identity ?? {};
    const isSame =
      this.#user.authorities === null || sameItems(this.#user.authorities, authorities ?? []);
    if (log !== logId || !isSame) await this.#write({ log: logId });
  }

  /** The log is empty: with whom the node begins is what it is told today, for an operator may have corrected that. */
  async reinitialize(): Promise<void> {
    const { clusterId, isInitialMember } = this.#user.origin;
    if (
      this.#identity?.clusterId !== clusterId ||
      this.#identity.isInitialMember !== isInitialMember
    )
      await this.#write({ clusterId, isInitialMember });
  }

  /** The node goes on as the first of another cluster, which has nothing to do with whoever belonged to the old one. */
  async secede(): Promise<void> {
    const { storageId, clusterId } = this.#user.origin;
    // As new as the number that a directory made at this moment would get.
    await this.#write({
      clusterId: (storageId ^ clusterId) >>> 0 || 1,
      isInitialMember: true,
      peers: [],
    });
  }

  /** Records whom the node has met. */
  savePeers({ clusterId, storageIds }: PersistedPeers): Promise<void> {
    return this.#write({ clusterId, peers: [...storageIds] });
  }

  /** The refusal of a log that is not the one recorded. @param lostData - whether it was that one, until a repair lost some of it. */
  logMissing(cause: unknown, lostData: boolean): CoreError {
    const { cluster, nodeId } = this.#user;
    const log = `The log of node ${nodeId} of cluster ${cluster} in ${this.logPath}`;
    const message = lostData
      ? `${log} has lost some of what it held in a repair, and with that the node may have forgotten its votes and what it acknowledged; replace the node by one with another id and an empty directory: octopii members replace, or replaceMember().`
      : `${log} is missing or is another one, and without it the node has forgotten its votes and what it acknowledged; restore the log as it was when the node last ran, or remove the node from the cluster and add it as a new one under another id.`;
    return new CoreError("OCTOPII_CORE_LOG_MISSING", message, { cause });
  }

  /** Another member knows this node by another directory. */
  storageMismatchError(member: NodeId): CoreError {
    const { cluster, nodeId } = this.#user;
    const message = `Node ${nodeId} of cluster ${cluster} is a member, and node ${member} knows it with another data directory than ${this.#path}: without that one it has forgotten its votes and what it acknowledged; restore it as it was when the node last ran, or remove the node from the cluster, and have it join again with an empty directory.`;
    return new CoreError("OCTOPII_CORE_LOG_MISSING", message, { details: { member } });
  }

  /** Resolves when nothing is being written any more. */
  async drain(): Promise<void> {
    await this.#written;
  }

  /** @throws {CoreError} `DIRECTORY_UNUSABLE` for what the system says. */
  #unusable(error: unknown): never {
    if (isCoreError(error)) throw error;
    const why = getErrorMessage(error);
    const message = `The data directory ${this.#path} cannot be used: ${why}; give a directory that this process may make, read and write.`;
    throw new CoreError("OCTOPII_CORE_DIRECTORY_UNUSABLE", message, { cause: error });
  }

  #checkOwner({ cluster, nodeId, authorities }: DirectoryIdentity): void {
    const user = this.#user;
    if (cluster !== user.cluster || nodeId !== user.nodeId) {
      const owner = `node ${nodeId} of cluster ${cluster}`;
      const wanted = `node ${user.nodeId} of cluster ${user.cluster}`;
      throw foreign(
        `${this.#path} belongs to ${owner}, not to ${wanted}; give each node a directory of its own.`,
      );
    }
    if (
      authorities === undefined ||
      user.authorities === null ||
      authorities.some((one) => user.authorities?.includes(one))
    )
      return;
    throw foreign(
      `${this.#path} belongs to node ${nodeId} of another cluster ${cluster}: it trusted none of the authorities given; give each node a directory of its own, or, if the authority was replaced, start once with both in authorities.`,
    );
  }

  #write(
    changes: Partial<Pick<DirectoryIdentity, "log" | "clusterId" | "isInitialMember" | "peers">>,
  ): Promise<void> {
    const { cluster, nodeId, authorities: trusted, origin } = this.#user;
    const authorities = trusted ?? this.#identity?.authorities;
    const owner = { cluster, nodeId, ...(authorities !== undefined && { authorities }) };
    const write = async (): Promise<void> => {
      const identity = { ...origin, peers: [], ...this.#identity, ...owner, ...changes };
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
