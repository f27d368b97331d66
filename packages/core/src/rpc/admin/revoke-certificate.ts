import type { NodeId, PeerIdentity } from "@octopii/interfaces";
import type { NodeParts } from "../../context/node-parts.ts";
import { encodeRevoke } from "../../protocol/envelope.ts";
import type { RevokedCertificate } from "../../protocol/find-serial-number.ts";
import { type SerialNumbers, serialNumbersMethod } from "../../protocol/methods.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import { parseSerialNumber } from "../../protocol/serial-number.ts";
import { unwrapResult } from "../../replication/apply-result.ts";
import { CoreError } from "../../types/errors.ts";

/** Bounds the list, which every snapshot and checkpoint contains. */
const maxRevokedCertificates = 10_000;
/** How long to wait for a voter that the quorum may not need, since it may be down. */
const probeTimeoutMs = 1_000;

/** Responds to the leader's check before a revocation. */
export function serveSerialNumbers({ rpc, managedTransport }: NodeParts): void {
  rpc.router.handle(serialNumbersMethod, (_request, { peer }) => ({
    own: managedTransport?.serialNumber ?? null,
    caller: parseSerialNumber(peer.serialNumber),
  }));
}

/**
 * Appends a revocation, unless it would lock out the caller or leave the cluster without a quorum.
 */
export async function revokeOnLeader(
  leader: NodeParts,
  { serialNumber: text, cluster }: RevokedCertificate,
  caller: PeerIdentity | undefined,
  limits: AttemptLimits,
): Promise<void> {
  const serialNumber = parseSerialNumber(text) ?? text;
  const { raft, stateMachine } = leader.group;
  const { revoked } = stateMachine;
  const reject = (why: string): CoreError =>
    new CoreError("OCTOPII_CORE_CHANGE_REJECTED", `Cannot revoke ${serialNumber}: ${why}.`);
  if (raft.status().role !== "leader")
    throw new CoreError("OCTOPII_UNAVAILABLE", "No leader is known to revoke a certificate.");
  if (cluster !== undefined && cluster !== leader.config.cluster)
    throw reject(
      `it is not a certificate of cluster ${leader.config.cluster}. Revoke it in its own`,
    );
  if (caller?.nodeId === null && parseSerialNumber(caller.serialNumber) === serialNumber)
    throw reject("it is the caller's own certificate. Use another admin certificate");
  // A new leader may not have applied the revocations of its predecessors yet, and would count a
  // revoked voter toward the quorum below. The read index waits until it has.
  await raft.readIndex(limits);
  if (revoked.has(serialNumber)) return;
  const patientMs = limits.timeoutMs / 2;
  const timeoutMs = Math.min(probeTimeoutMs, patientMs);
  let inUse = await fetchSerialNumbers(leader, { ...limits, timeoutMs });
  const isUsable = (id: NodeId): boolean => {
    const own = inUse.get(id);
    // Undefined means that the voter did not respond. Null means that its serial number is unknown,
    // which a separate check below handles.
    if (own === undefined || own === null) return own === null;
    return own !== serialNumber && !revoked.has(own) && !revoked.proposed.has(own);
  };
  const hasQuorum = (): boolean => {
    const { voters, votersOutgoing } = raft.status().configuration;
    return [voters, votersOutgoing].every(
      (ids) => ids.length === 0 || ids.filter(isUsable).length > ids.length / 2,
    );
  };
  // A voter that did not respond may only be slow.
  if (!hasQuorum() && patientMs > timeoutMs)
    inUse = await fetchSerialNumbers(leader, { ...limits, timeoutMs: patientMs - timeoutMs });
  // Once any certificate is revoked, peers without a serial number are rejected, so the caller and
  // the voters must have one. With a custom transport, the leader learns its own only from another
  // voter. If none has responded, null proves nothing, and only the caller is checked.
  const serialNumbers = [
    ...(inUse.size > 1 ? inUse.values() : []),
    ...(caller ? [parseSerialNumber(caller.serialNumber)] : []),
  ];
  if (serialNumbers.includes(null))
    throw reject(
      "the caller or a voter has no serial number, and would be locked out. Make the transport report peer.serialNumber",
    );
  if (revoked.list().length + revoked.proposed.size >= maxRevokedCertificates)
    throw reject(`${maxRevokedCertificates} certificates are revoked. Move to a new CA instead`);
  if (!hasQuorum()) {
    const [holder] = [...inUse].find(([, own]) => own === serialNumber) ?? [];
    if (holder !== undefined)
      throw reject(
        `node ${holder} uses it, and the other reachable voters are not a quorum. Rotate the node's certificate first`,
      );
    const message = `Cannot revoke ${serialNumber}: fewer than a quorum of the voters responded with a valid certificate. Check the members and retry.`;
    throw new CoreError("OCTOPII_UNAVAILABLE", message);
  }
  // Two concurrent revocations could each count on the voter that the other one revokes, and
  // together destroy the quorum. Record this one before the next `await`, so that the other sees
  // it.
  revoked.proposed.add(serialNumber);
  unwrapResult(await raft.propose(encodeRevoke(serialNumber), limits));
}

/**
 * Returns the serial number of each voter that responds, or null if it is unknown. A connection may
 * predate a rotation, so it is only the fallback for a transport that was passed in.
 */
async function fetchSerialNumbers(
  { group, memberCalls, peers, managedTransport }: NodeParts,
  limits: AttemptLimits,
): Promise<Map<NodeId, string | null>> {
  const { id: ownId, configuration } = group.raft.status();
  const found = new Map([[ownId, managedTransport?.serialNumber ?? null]]);
  const others = new Set([...configuration.voters, ...configuration.votersOutgoing]);
  others.delete(ownId);
  const probe = async (id: NodeId): Promise<void> => {
    const known: SerialNumbers = await memberCalls.callNow(
      id,
      serialNumbersMethod,
      undefined,
      limits,
    );
    found.set(id, known.own ?? parseSerialNumber(peers.connectionTo(id)?.peer.serialNumber));
    found.set(ownId, found.get(ownId) ?? known.caller);
  };
  await Promise.allSettled([...others].map(probe));
  limits.signal?.throwIfAborted();
  return found;
}
