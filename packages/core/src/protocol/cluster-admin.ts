import type { X509Certificate } from "node:crypto";
import type { NodeId } from "@octopii/interfaces";
import type { DisplacedHistory } from "../types/backup.ts";
import type { CallOptions } from "../types/call-options.ts";
import type { AdminRequest } from "./admin-request.ts";
import { findSerialNumber } from "./find-serial-number.ts";

/**
 * Membership and leadership operations. Any node or client accepts them and forwards them to the
 * leader, waiting for an election if necessary. Each resolves once the change is in effect.
 *
 * A change of voters first waits until a majority of the new voters holds every replicated file.
 * Raise `timeoutMs` for that. It is rejected while there is a file that no member has.
 *
 * All throw {@link CoreError}:
 * - `CHANGE_REJECTED`: the change is invalid or not possible now, for example because no quorum of
 *   the resulting voters has responded since the request. Nothing was changed.
 * - `PERMISSION_DENIED`: the caller is neither a member nor a client with the `admin` role.
 * - `UNAVAILABLE` or `TIMEOUT`: if `outcome` is `unknown`, check {@link NodeStatus.members}.
 */
export interface ClusterAdmin {
  /**
   * Adds a non-voting member, which receives the log. Start the node itself separately, with the
   * `join` option. For an existing member this updates the address and keeps its vote; see
   * {@link demote}.
   * @param address - Its `host:port`. This and the other methods reject an address that another
   *   member has.
   */
  addLearner(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /**
   * Adds a voter: adds the node as a learner if necessary, waits for it to catch up, and promotes
   * it. Raise `timeoutMs` if it needs a large snapshot. After a `TIMEOUT` it remains a learner, and
   * {@link promote} completes the change. Rejected for a member with a different address; see
   * {@link updateAddress}.
   */
  addVoter(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /**
   * Promotes a learner to voter once it has caught up, meaning that it received and applied the
   * leader's whole log within about one election timeout. Rejected after ten unsuccessful rounds.
   * Raise `timeoutMs` for a large state. Does nothing for a voter. Source: Raft thesis §4.2.1.
   */
  promote(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Demotes a voter to learner. Rejected for the only voter. `autoPromote` then ignores the node,
   * also if it was a learner already, until it is promoted or removed.
   */
  demote(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Replaces a member with a new one once that has caught up. The new member may reuse the old
   * address. Rejected in the same cases as {@link addVoter}.
   */
  replaceMember(
    oldId: NodeId,
    newId: NodeId,
    address: string,
    options?: CallOptions,
  ): Promise<void>;
  /**
   * Removes a member, which can be shut down once the call has succeeded. A removed leader
   * transfers its leadership. Rejected if the remaining members could not form a quorum.
   */
  remove(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Changes a member's address. The change is replicated, so every member dials the new address.
   */
  updateAddress(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /**
   * Transfers leadership to a voter and resolves once it is the leader.
   * @throws {CoreError} `TRANSFER_FAILED`.
   */
  transferLeadership(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Makes every replica skip the entry at which the state machine halted. The decision is stored in
   * the log, so it also holds for nodes that restart, join or restore a snapshot. Resolves when the
   * leader is applying entries again. Rejected if any reachable member has applied the entry. Does
   * nothing if it is already skipped.
   * @param index - The index in `NodeStatus.halted`.
   */
  skipEntry(index: number, options?: CallOptions): Promise<void>;
  /**
   * Sets a store's time back to the clocks of a majority of the voters, which clears the alarm
   * `timeAhead`. Correct the clocks first. Nothing else makes that time decrease. Rejected if the
   * cluster does not run a store.
   */
  resetTime(options?: CallOptions): Promise<void>;
  /**
   * Makes this cluster the owner of its backup destination, and resolves once the new history has a
   * snapshot; raise `timeoutMs` for a large state. Deletes nothing. The previous owner stops
   * uploading. Does nothing for the owner, and is rejected without the option `backup`.
   * @returns The history that was current until now; null if there was none, or nothing changed.
   * @throws {CoreError} `BACKUP_FAILED` if another cluster claims it at the same time.
   */
  claimBackup(options?: CallOptions): Promise<DisplacedHistory | null>;
  /**
   * Records that this cluster needs no continuous backup, so that a leader without the option
   * `backup` no longer raises `backupLate`. Deletes nothing. A later leader that has the option
   * turns the backup on again.
   * @throws {CoreError} `CHANGE_REJECTED` if the leader still has the option.
   */
  turnOffBackup(options?: CallOptions): Promise<void>;
  /**
   * Revokes a node or client certificate permanently. Each member closes the certificate's
   * connections when it applies the change, and rejects new ones. Resolves once the leader has.
   * Rejected for the caller's own certificate, and if the voters that use other certificates could
   * not form a quorum. Does nothing if it is already revoked.
   * @param certificate - The certificate, as PEM or parsed, or its hexadecimal serial number. A
   *   cluster has no list of issued certificates, so a mistyped number would revoke nothing. The
   *   numbers that Octopii issues therefore end in a checksum, and any other number is rejected.
   * @param options - `skipChecksum` accepts a number from another CA or an older release.
   */
  revokeCertificate(
    certificate: string | Uint8Array | X509Certificate,
    options?: CallOptions & { readonly skipChecksum?: boolean },
  ): Promise<void>;
  /**
   * Returns the serial numbers of the revoked certificates, sorted. It is a linearizable read, and
   * needs the permission `query`.
   */
  listRevokedCertificates(options?: CallOptions): Promise<readonly string[]>;
}

/** Implements {@link ClusterAdmin} for the node and the client, on top of two abstract methods. */
export abstract class AdminBase implements ClusterAdmin {
  protected abstract operate(request: AdminRequest, options: CallOptions): Promise<unknown>;
  abstract listRevokedCertificates(options?: CallOptions): Promise<readonly string[]>;

  addLearner(id: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "addLearner", id, address }, options);
  }

  addVoter(id: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "addVoter", id, address }, options);
  }

  promote(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "promote", id }, options);
  }

  demote(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "demote", id }, options);
  }

  replaceMember(
    oldId: NodeId,
    newId: NodeId,
    address: string,
    options: CallOptions = {},
  ): Promise<void> {
    return this.#change({ type: "replace", id: oldId, newId, address }, options);
  }

  remove(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "remove", id }, options);
  }

  updateAddress(id: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "updateAddress", id, address }, options);
  }

  transferLeadership(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "transfer", id }, options);
  }

  skipEntry(index: number, options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "skip", index }, options);
  }

  resetTime(options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "resetTime" }, options);
  }

  async revokeCertificate(
    certificate: string | Uint8Array | X509Certificate,
    { skipChecksum, ...options }: CallOptions & { readonly skipChecksum?: boolean } = {},
  ): Promise<void> {
    const revoked = findSerialNumber(certificate, skipChecksum === true);
    await this.#change({ type: "revoke", ...revoked }, options);
  }

  turnOffBackup(options: CallOptions = {}): Promise<void> {
    return this.#change({ type: "turnOffBackup" }, options);
  }

  claimBackup(options: CallOptions = {}): Promise<DisplacedHistory | null> {
    return this.operate({ type: "claimBackup" }, options) as Promise<DisplacedHistory | null>;
  }

  #change(request: AdminRequest, options: CallOptions): Promise<void> {
    return this.operate(request, options) as Promise<void>;
  }
}
