import { checkDecision, isObject, oneOf, type Rule, rule } from "@octopii/common";
import type { ClientRole, Connection, Logger, NodeId, PeerIdentity } from "@octopii/interfaces";
import { revokedCode, revokedWhileOpenCode } from "../network/transport/close-codes.ts";
import { quicRefusals } from "../network/transport/quic-refusals.ts";
import type { Settings } from "../options/settings.ts";
import type { AdminRequest } from "../protocol/admin-request.ts";
import type { RaftGroup } from "../replication/raft-group.ts";
import type { RevokedCertificates } from "../replication/revoked-certificates.ts";
import { CoreError, startingNodeError } from "../types/errors.ts";
import type { NodeOperation } from "../types/operation.ts";

/**
 * A node's role depends on the membership, and a `member` is a voter. A `foreign` peer belongs to
 * another cluster. A client without a valid role has `none`, which no operation permits
 * (invariant: deny by default).
 */
type Role =
  ClientRole | "member" | "learner" | "non-member" | "removed" | "revoked" | "foreign" | "none";

/**
 * The peers of a node's connection to itself, and of the connections that
 * `EmbeddedNode.listenLocally` has accepted. Their calls count as calls by the node's own process.
 * No certificate or message can name an object in this set.
 */
export const attachedPeers: WeakSet<PeerIdentity> = new WeakSet();

const aClientRole = oneOf("admin", "read-write", "read-only");

const missingSerialNumber =
  "the cluster has revoked certificates, so the transport must report peer.serialNumber";

/**
 * The operations that `authorize` does not see:
 * - `internal`: any method that only members may call.
 * - `describe`: a layer's method that reports the node's limits or the caller's own rights.
 */
export type AnyOperation = NodeOperation | "internal" | "describe";

const admins: readonly Role[] = ["admin", "member"];
const writers: readonly Role[] = [...admins, "learner", "read-write"];
const readers: readonly Role[] = [...writers, "read-only"];

/** The roles that may perform each operation. Every other combination is denied. */
const permittedRoles: Readonly<Record<AnyOperation, readonly Role[]>> = {
  describe: readers,
  // A joining node polls the status to find out whether it has been added.
  status: [...readers, "non-member"],
  query: readers,
  propose: writers,
  offer: writers,
  fetch: readers,
  readFile: readers,
  listFiles: readers,
  putFile: writers,
  deleteFile: writers,
  join: ["non-member"],
  snapshot: admins,
  backup: ["admin"],
  edit: admins,
  revoke: admins,
  addLearner: admins,
  addVoter: admins,
  promote: admins,
  demote: admins,
  replace: admins,
  remove: admins,
  updateAddress: admins,
  transfer: admins,
  skip: admins,
  resetTime: admins,
  claimBackup: admins,
  turnOffBackup: admins,
  internal: ["member", "learner"],
};

/** Whether only administrators and voters may perform `operation`. */
export const isAdministrative = (operation: AnyOperation): boolean =>
  permittedRoles[operation].every((role) => admins.includes(role));

export const aPeer: Rule = rule(
  "a peer identity, such as context.peer",
  (value) => isObject(value) && "nodeId" in value,
);

/** Accepts the name of an operation. */
export const anOperation: Rule = oneOf(...Object.keys(permittedRoles));

/**
 * The changes that a learner may make to itself. Any node certificate can become a learner, which
 * therefore must not be able to promote itself or remove the voters.
 */
const learnerOperations: readonly NodeOperation[] = ["addLearner", "updateAddress", "remove"];

/**
 * Decides what a peer may do. Nothing is cached per connection, so a membership change takes effect
 * with the next operation.
 *
 * A client's role is in its certificate. A node's role comes from the membership, because a node
 * certificate stays valid after a removal. `permittedRoles` decides first, and the application's
 * `authorize` can only deny more. A forwarded call names its original caller without proof, so
 * `getCaller` limits who may forward an administrative request.
 */
export class Permissions {
  /** Null until the group has opened. Until then no node is a member. */
  group: RaftGroup | null = null;
  /** The removed nodes that may join now, because they were found at their replica's address. */
  readonly readmitted: Set<NodeId> = new Set();
  readonly gate: RevocationGate;
  readonly #settings: Settings<"authorize" | "logger">;

  constructor(settings: Settings<"authorize" | "logger">) {
    this.#settings = settings;
    this.gate = new RevocationGate(settings.dependencies.logger);
  }

  /**
   * Starts to use the membership and the revocations of `group`. The constructor cannot take the
   * group: the member opens it on a transport that already needs these permissions.
   */
  attach(group: RaftGroup): void {
    this.group = group;
    this.gate.watch(group.stateMachine.revoked);
  }

  /** Reports a learner as a `member`, because distinguishing them is too slow for every message. */
  getNodeRole(id: NodeId): Role {
    if (this.group?.raft.isMember(id)) return "member";
    return this.group?.addressBook.standings.isRemoved(id) ? "removed" : "non-member";
  }

  /**
   * Returns null if `peer` may perform `operation`. Otherwise returns `PERMISSION_DENIED`, or
   * `UNAVAILABLE` until the node has loaded its revocations.
   */
  findDenial(
    peer: PeerIdentity,
    operation: AnyOperation,
    targetsSelf = false,
    name?: string,
  ): CoreError | null {
    if (this.group === null) return startingNodeError();
    // These peers stand for the node's own process, which has every right.
    if (attachedPeers.has(peer)) return null;
    const roles = permittedRoles[operation];
    const isOpenToLearner = targetsSelf || roles.includes("learner");
    // `#getRole` reports a learner as a `member`. Distinguish the two only if the operation is
    // closed to learners. `targetsSelf` means one of the `learnerOperations`, on the caller itself.
    const role = !isOpenToLearner && this.#isLearner(peer) ? "learner" : this.#getRole(peer);
    // A recovering node has an incomplete membership. The sender may even be the leader, added by
    // an entry that this node has lost or not received yet. Callers do not retry a denial, so
    // return an error that they do retry.
    if (role === "non-member" && !roles.includes(role) && this.group?.raft.isRecovering)
      return new CoreError(
        "OCTOPII_UNAVAILABLE",
        `This node has not caught up, and does not know yet whether ${peer.name} is a member. Retry shortly.`,
      );
    if (
      !roles.includes(role) &&
      !(role === "removed" && this.#isAllowedAfterRemoval(peer, operation))
    )
      return createDeniedError(peer, role, operation, getRemedy(peer, role, operation));
    if (
      operation === "internal" ||
      operation === "describe" ||
      this.#isAuthorized(peer, operation, name)
    )
      return null;
    const remedy = "The node's authorize() function denied it. Use a certificate that it accepts.";
    return createDeniedError(peer, role, operation, remedy);
  }

  /** @throws {CoreError} `PERMISSION_DENIED` unless `caller` may make the request. */
  checkAdminRequest(caller: PeerIdentity, request: AdminRequest): void {
    const isJoin =
      request.type === "addLearner" &&
      request.id === caller.nodeId &&
      this.#getRole(caller) !== "member";
    const targetsSelf =
      "id" in request && request.id === caller.nodeId && learnerOperations.includes(request.type);
    const denial = this.findDenial(caller, isJoin ? "join" : request.type, targetsSelf);
    if (denial !== null) throw denial;
  }

  /**
   * Returns the peer whose rights apply to a message from `sender`. Only a voter may name another
   * caller, except that a learner may forward a join.
   * @throws {CoreError} `PERMISSION_DENIED`, or `NOT_MEMBER` so that the client of a learner or
   *   removed node tries another member.
   */
  getCaller(sender: PeerIdentity, caller: PeerIdentity | undefined): PeerIdentity {
    if (caller === undefined) return sender;
    const denial = this.findDenial(sender, "internal");
    if (denial === null && (!this.#isLearner(sender) || this.#getRole(caller) === "non-member"))
      return caller;
    if (sender.nodeId === null) throw denial;
    const message = `Node ${sender.nodeId} is not a voter and cannot forward administrative requests. Use the address of a voter.`;
    throw new CoreError("OCTOPII_NOT_MEMBER", message);
  }

  /**
   * An administrator needs no `allowFileClients`. A backup gives it every file anyway, and it must
   * be able to delete a lost file without a deploy.
   * @throws {CoreError} `PERMISSION_DENIED` unless `peer` may make the call on `name`.
   */
  checkFileCall(
    peer: PeerIdentity,
    operation: NodeOperation,
    name: string,
    allowsClients: boolean,
  ): void {
    const denial = this.findDenial(peer, operation, false, name);
    if (denial !== null) throw denial;
    const role = this.#getRole(peer);
    if (allowsClients || admins.includes(role) || attachedPeers.has(peer)) return;
    const remedy =
      "Pass allowFileClients: true in the dependencies of createNode() or startNode(), or use an admin certificate.";
    throw createDeniedError(peer, role, operation, remedy);
  }

  /**
   * Returns null if `peer` is a member with an unrevoked certificate, and otherwise why it may not
   * use QUIC. A node that has no membership yet uses the option `members`.
   *
   * The QUIC engine has open security advisories that any peer with a certificate could exploit.
   * With the transport `auto`, only members therefore reach it, and other peers use TCP.
   */
  findQuicRefusal(peer: PeerIdentity): string | null {
    const { group } = this;
    if (group === null) return quicRefusals.starting;
    if (peer.nodeId === null || group.stateMachine.revoked.rejects(peer))
      return quicRefusals.nonMember;
    if (group.raft.isMember(peer.nodeId)) return null;
    const isInitial = this.#settings.config.members.some(({ id }) => id === peer.nodeId);
    const isEmpty = group.raft.status().configuration.voters.length === 0;
    return isInitial && isEmpty ? null : quicRefusals.nonMember;
  }

  /** Wraps a shipping lane handler so that it sees only what permitted peers send. */
  guardLane<Incoming extends { readonly peer: PeerIdentity; reject(reason: string): void }>(
    operation: "offer" | "fetch",
    handler: (incoming: Incoming) => unknown,
    allowsClients: boolean,
  ): (incoming: Incoming) => unknown {
    return (incoming) => {
      const { peer } = incoming;
      const denial = this.findDenial(peer, operation);
      if (denial !== null) return incoming.reject(denial.message);
      const role = this.#getRole(peer);
      if (allowsClients || role === "member") return handler(incoming);
      const remedy = "Only members may, unless the node sets allowLaneClients.";
      return incoming.reject(createDeniedError(peer, role, operation, remedy).message);
    };
  }

  #getRole(peer: PeerIdentity): Role {
    const { cluster, nodeId, role = "none" } = peer;
    const isNode = typeof nodeId === "number";
    if (!isNode && !aClientRole.accepts(role)) return "none";
    if (this.group?.stateMachine.revoked.rejects(peer)) return "revoked";
    // `cluster` is null only if the transport has no cluster names, so there is nothing to compare.
    if (cluster !== null && cluster !== this.#settings.config.cluster) return "foreign";
    return isNode ? this.getNodeRole(nodeId) : role;
  }

  #isAllowedAfterRemoval({ nodeId }: PeerIdentity, operation: AnyOperation): boolean {
    // With `discovery`, an empty replica with a removed ID needs the status to find the leader.
    if (operation === "status") return this.#settings.config.discovery !== null;
    return operation === "join" && nodeId !== null && this.readmitted.has(nodeId);
  }

  #isLearner(peer: PeerIdentity): boolean {
    if (peer.nodeId === null || this.#getRole(peer) !== "member") return false;
    return this.group?.raft.status().configuration.learners.includes(peer.nodeId) === true;
  }

  #isAuthorized(peer: PeerIdentity, operation: NodeOperation, name?: string): boolean {
    const { authorize, logger } = this.#settings.dependencies;
    const named = name === undefined ? [] : [name];
    try {
      return checkDecision(
        "authorize()",
        authorize === null || authorize(peer, operation, ...named),
      );
    } catch (error) {
      logger.error({ error, peer: peer.name, operation }, "authorize() failed");
      return false;
    }
  }
}

function getRemedy(
  { nodeId, cluster, serialNumber }: PeerIdentity,
  role: Role,
  operation: AnyOperation,
): string {
  if (role === "none")
    return "Use a certificate with a role, and a transport that reports it in peer.role.";
  if (role === "revoked" && !serialNumber)
    return `It has no serial number: ${missingSerialNumber}.`;
  if (role === "revoked") return 'Issue a new certificate with "octopii certs issue".';
  if (role === "foreign")
    return `Its certificate is for cluster ${cluster}. Use one of this cluster.`;
  if (role === "removed" || role === "non-member")
    return `An administrator can add the node with addLearner() or "octopii members add ${nodeId} ADDRESS".`;
  if (role === "learner")
    return "A learner may only change its own address or remove itself. Make the call on a voter, or with an admin certificate.";
  const needed = permittedRoles[operation].findLast((one) => one !== "member" && one !== "learner");
  return needed === undefined
    ? "Only members may do this."
    : `Use a certificate with the role ${needed}: "octopii certs issue --client NAME --role ${needed}".`;
}

function createDeniedError(
  { name }: PeerIdentity,
  role: Role,
  operation: AnyOperation,
  remedy: string,
): CoreError {
  const message = `Permission denied: ${name} (role ${role}) may not perform the operation "${operation}". ${remedy}`;
  return new CoreError("OCTOPII_PERMISSION_DENIED", message, { details: { role, operation } });
}

/** Closes the connections of revoked certificates, whichever side dialed. */
class RevocationGate {
  readonly #logger: Logger;
  readonly #open = new Set<Connection>();
  /** The revoked certificates that have been logged. */
  readonly #logged = new Set<string | undefined>();
  #revoked: RevokedCertificates | null = null;
  #hasLoggedOwn = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Enforces `revoked` from now on, also on the connections that were admitted before. */
  watch(revoked: RevokedCertificates): void {
    this.#revoked = revoked;
    revoked.onChange = () => {
      for (const connection of this.#open)
        if (revoked.rejects(connection.peer)) this.#close(connection, revokedWhileOpenCode);
    };
    revoked.onChange();
  }

  /** Tracks the connection and returns true, or closes it and returns false. */
  admit(connection: Connection): boolean {
    if (this.#revoked?.rejects(connection.peer)) {
      this.#close(connection, revokedCode);
      return false;
    }
    this.#open.add(connection);
    void connection.closed.then(({ by, code, reason }) => {
      this.#open.delete(connection);
      if (by !== "remote" || code !== revokedCode || connection.peer.nodeId === null) return;
      if (!this.#hasLoggedOwn)
        this.#logger.error(
          { peer: connection.peer.name, reason },
          "This node's certificate is revoked; give it a new one, or restart it if it has the secret",
        );
      this.#hasLoggedOwn = true;
    });
    return true;
  }

  #close(connection: Connection, code: number): void {
    const { name, serialNumber } = connection.peer;
    if (!this.#logged.has(serialNumber))
      this.#logger.warn(
        { peer: name, serialNumber, remoteAddress: connection.remoteAddress },
        serialNumber
          ? "Closed the connection of a revoked certificate"
          : "Closed the connection of a peer without a serial number",
      );
    this.#logged.add(serialNumber);
    connection.close(
      code,
      serialNumber ? `certificate ${serialNumber} is revoked` : missingSerialNumber,
    );
  }
}
