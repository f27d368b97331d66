import type { NodeId } from "@octopii/interfaces";
import type { ReadIndexRequest, ReadIndexResponse, ReadRejection } from "../messages.ts";
import type { Index } from "../types.ts";
import type { ReadRequest } from "./input-output.ts";
import type { RaftState } from "./raft-state.ts";
import { broadcastHeartbeat } from "./send.ts";

/** The `from` value of local reads. */
const localNode: NodeId = 0;

/**
 * Requests a read index for a local read. A leader uses its lease or a heartbeat round, and a
 * follower queries the leader. A follower that the leader is repairing does so once it has
 * recovered.
 */
export function requestRead(raft: RaftState, { id, lease }: ReadRequest): void {
  if (raft.reads.isFull) return rejectRead(raft, localNode, id, "tooManyReads");
  if (raft.role === "leader") return readOnLeader(raft, localNode, id, lease);
  if (raft.leaderId === 0) return rejectRead(raft, localNode, id, "noLeader");
  raft.reads.addForwarded(id);
  if (!raft.isRecovering) forwardRead(raft, id, lease);
}

/** Sends the reads that were waiting for this follower's recovery. */
export function forwardWaitingReads(raft: RaftState): void {
  for (const id of raft.reads.forwarded) forwardRead(raft, id, false);
}

function forwardRead(raft: RaftState, requestId: number, lease: boolean): void {
  const { group, id: from, leaderId: to, currentTerm: term } = raft;
  raft.send({ type: "ReadIndex", group, from, to, term, requestId, lease });
}

export function handleReadIndex(
  raft: RaftState,
  { from, requestId, lease }: ReadIndexRequest,
): void {
  if (raft.role !== "leader") return rejectRead(raft, from, requestId, "noLeader");
  if (raft.reads.isFull) return rejectRead(raft, from, requestId, "tooManyReads");
  readOnLeader(raft, from, requestId, lease);
}

function readOnLeader(raft: RaftState, from: NodeId, id: number, lease: boolean): void {
  const { log } = raft;
  // A new leader has every committed entry, but may not know yet that the last ones are committed.
  // A read at its commit index could miss acknowledged writes, so reads wait until it has committed
  // an entry of its own term. Source: thesis §6.4.
  if (log.termAt(log.committedIndex) !== raft.currentTerm) raft.reads.addEarly(from, id);
  else if (raft.isOnlyVoter || (lease && holdsLease(raft)))
    resolveRead(raft, from, id, log.committedIndex);
  else raft.reads.addConfirming(from, id, log.committedIndex);
}

/** Whether this node is the only voter, leads, and has applied every entry that is committed. */
export function isCurrentAlone(raft: RaftState): boolean {
  const { log } = raft;
  return (
    raft.role === "leader" &&
    raft.isOnlyVoter &&
    log.restoringIndex === 0 &&
    log.appliedIndex >= log.committedIndex &&
    log.termAt(log.committedIndex) === raft.currentTerm
  );
}

/**
 * Whether the leader may serve a read without a heartbeat round. Voters ignore the lease in an
 * election that TimeoutNow starts, and that message can be delayed for any time. A leader that has
 * sent one therefore has no lease for the rest of its term, even if it aborts the transfer.
 */
function holdsLease(raft: RaftState): boolean {
  return (
    raft.config.leaseReads &&
    !raft.leaseRevoked &&
    raft.now !== null &&
    raft.reads.lease.isValid(raft.now)
  );
}

/** Starts the reads that were waiting for the first commit of this term. */
export function releaseEarlyReads(raft: RaftState): void {
  for (const { from, id } of raft.reads.takeEarly()) readOnLeader(raft, from, id, false);
}

/** Sends heartbeats whose responses can be distinguished from those to earlier ones. */
export function sendRound(raft: RaftState): void {
  beginRound(raft);
  broadcastHeartbeat(raft);
}

/**
 * Sends the periodic heartbeat. With `leaseReads` it is also a read round and extends the lease.
 */
export function sendPeriodicHeartbeat(raft: RaftState): void {
  if (raft.config.leaseReads || raft.reads.needsRound) beginRound(raft);
  broadcastHeartbeat(raft);
}

function beginRound(raft: RaftState): void {
  const round = ++raft.reads.round;
  if (raft.config.leaseReads && raft.now !== null) raft.reads.lease.sent(round, raft.now);
  raft.getProgress(raft.id)?.activity.confirmReadRound(round);
}

/** Completes the reads whose round a quorum has confirmed. */
export function confirmReads(raft: RaftState): void {
  const round = raft.quorumReadRound();
  if (raft.config.leaseReads) raft.reads.lease.confirmed(round);
  for (const read of raft.reads.takeConfirmed(round))
    resolveRead(raft, read.from, read.id, read.index);
}

export function handleReadIndexResponse(raft: RaftState, message: ReadIndexResponse): void {
  // The leader may have counted this node's lost data, so the read is sent again after recovery.
  if (raft.isRecovering) return raft.drop(message, "unexpected");
  if (!raft.reads.takeForwarded(message.requestId)) return raft.drop(message, "unexpected");
  const { requestId: id, index, rejection } = message;
  raft.readyReads.push(
    rejection === null ? { id, index, rejection } : { id, index: null, rejection },
  );
}

function rejectRead(raft: RaftState, from: NodeId, id: number, rejection: ReadRejection): void {
  if (from === localNode) raft.readyReads.push({ id, index: null, rejection });
  else respond(raft, from, id, 0, rejection);
}

function resolveRead(raft: RaftState, from: NodeId, id: number, index: Index): void {
  if (from === localNode) raft.readyReads.push({ id, index, rejection: null });
  else respond(raft, from, id, index, null);
}

function respond(
  raft: RaftState,
  to: NodeId,
  requestId: number,
  index: Index,
  rejection: ReadRejection | null,
): void {
  const { group, id: from, currentTerm: term } = raft;
  raft.send({ type: "ReadIndexResponse", group, from, to, term, requestId, index, rejection });
}
