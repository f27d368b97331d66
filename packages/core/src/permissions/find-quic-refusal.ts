import type { PeerIdentity } from "@octopii/interfaces";
import { quicRefusals } from "../network/transport/quic-refusals.js";
import type { Member } from "../types/node-options.js";
import type { Permissions } from "./permissions.js";

/**
 * Returns null if `peer` is a member with an unrevoked certificate, and otherwise why it may not
 * use QUIC. A node that has no membership yet uses `initialMembers`.
 *
 * The QUIC engine has open security advisories that any peer with a certificate could exploit. With
 * the transport `auto`, only members therefore reach it, and other peers use TCP.
 */
export function findQuicRefusal(
  { group }: Permissions,
  initialMembers: readonly Member[],
  peer: PeerIdentity,
): string | null {
  if (group === null) return quicRefusals.starting;
  if (peer.nodeId === null || group.stateMachine.revoked.rejects(peer))
    return quicRefusals.nonMember;
  if (group.raft.isMember(peer.nodeId)) return null;
  const isInitial = initialMembers.some(({ id }) => id === peer.nodeId);
  const isEmpty = group.raft.status().configuration.voters.length === 0;
  return isInitial && isEmpty ? null : quicRefusals.nonMember;
}
