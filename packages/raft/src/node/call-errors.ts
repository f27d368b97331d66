import { describeCause } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { ConfigurationChange, MemberChange } from "../configuration/index.ts";
import { RaftError, type RaftErrorCode } from "../errors.ts";
import type { ProposalRejection } from "../messages.ts";

/** Errors with which a node rejects calls. */

/** Creates the error of a call that has had no effect. */
export function failure(
  code: RaftErrorCode,
  message: string,
  details: RaftError["details"] = {},
): RaftError {
  return new RaftError(code, message, { outcome: "failed", details });
}

/** Creates a `CHANGE_REJECTED` error, with `rejection` in its details. */
export function changeRejected(rejection: string, message: string): RaftError {
  return failure("OCTOPII_RAFT_CHANGE_REJECTED", message, { rejection });
}

export function busy(what: string, option = "maxQueuedProposals"): RaftError {
  const message = `Too many ${what} are pending. Make fewer calls at once, or raise ${option}.`;
  return failure("OCTOPII_RAFT_BUSY", message);
}

export function entryTooLarge(bytes: number, limit: number): RaftError {
  const message = `The command has ${bytes} bytes, but maxEntryBytes is ${limit}. Split it, or raise the limit on every node.`;
  return failure("OCTOPII_RAFT_ENTRY_TOO_LARGE", message);
}

/** Checks the shape of a membership change. The core validates its values. */
export function isChange(change: ConfigurationChange): boolean {
  const isStep = ({ type, nodeId, context }: MemberChange): boolean =>
    typeof type === "string" &&
    typeof nodeId === "number" &&
    (context === undefined || context instanceof Uint8Array);
  const { transition, changes } = change ?? {};
  return (
    typeof transition === "string" &&
    Array.isArray(changes) &&
    changes.every((step) => step != null && isStep(step))
  );
}

export function notAChange(): TypeError {
  return new TypeError(
    "A membership change must be { transition, changes: [{ type, nodeId, context? }] }, where nodeId is a number and context a Uint8Array.",
  );
}

export function notANodeId(id: unknown): RangeError {
  return new RangeError(`Invalid node id ${String(id)}: ids are safe integers above 0.`);
}

/**
 * Returns an error for an invalid timeout, or null. An infinite timeout is invalid because every
 * call must end.
 */
export function findTimeoutError({
  timeoutMs = 0,
}: {
  readonly timeoutMs?: number;
}): RangeError | null {
  if (typeof timeoutMs === "number" && Number.isFinite(timeoutMs) && timeoutMs >= 0) return null;
  return new RangeError(
    `timeoutMs must be a finite number of milliseconds, 0 or more, not ${String(timeoutMs)}.`,
  );
}

export function notLeader(leaderId: NodeId): RaftError {
  const who = leaderId === 0 ? "no leader is known" : `the leader is node ${leaderId}`;
  const message = `This node is not the leader: ${who}. Retry on the leader.`;
  return failure("OCTOPII_RAFT_NOT_LEADER", message, { leaderId });
}

export function notMember(): RaftError {
  const message =
    "This node was removed from the group; use a current member, or add this node again.";
  return failure("OCTOPII_RAFT_NOT_MEMBER", message, { leaderId: 0 });
}

/** The code and message of each rejection by the core. */
const proposalRejections = {
  removed: [
    "OCTOPII_RAFT_NOT_LEADER",
    "The leader was removed from the group; wait for the next one.",
  ],
  transferring: ["OCTOPII_RAFT_NOT_LEADER", "A leadership transfer is in progress; retry shortly."],
  tooManyUncommittedBytes: [
    "OCTOPII_RAFT_BUSY",
    "The leader has reached maxUncommittedBytes. Propose less at once, or raise that limit.",
  ],
  entryTooLarge: [
    "OCTOPII_RAFT_ENTRY_TOO_LARGE",
    "The command is larger than maxEntryBytes; split it or raise the limit.",
  ],
} as const;

export function proposalRejected(rejection: ProposalRejection, leaderId: NodeId): RaftError {
  if (rejection === "notLeader") return notLeader(leaderId);
  const [code, message] = proposalRejections[rejection];
  return failure(code, message, { leaderId });
}

export function unconfirmedRead(leaderId: NodeId): RaftError {
  const message = "No leader could confirm the read; retry once a leader is elected.";
  return failure("OCTOPII_RAFT_NOT_LEADER", message, { leaderId });
}

/** @param why - a clause without a full stop. */
export function snapshotFailed(why: string, cause?: unknown): RaftError {
  return new RaftError("OCTOPII_RAFT_SNAPSHOT_FAILED", `Snapshot failed: ${why}.`, {
    outcome: "failed",
    cause,
  });
}

export function stoppedError(cause: unknown, outcome: "failed" | "unknown"): RaftError {
  const why =
    cause === null
      ? "The node was closed."
      : `The node stopped after a fatal error: ${describeCause(cause)}.`;
  return new RaftError("OCTOPII_RAFT_STOPPED", why, { outcome, cause: cause ?? undefined });
}

/** The outcome and message of a timeout, by the stage that the call was waiting for. */
const timeouts = {
  turn: {
    outcome: "failed",
    message: "Timed out before the node processed the call.",
  },
  changeTurn: {
    outcome: "failed",
    message:
      "Timed out waiting for an earlier membership change to be applied. Nothing was changed; retry.",
  },
  probe: {
    outcome: "failed",
    message:
      "Timed out waiting for a quorum of the resulting voters to respond. Nothing was changed; check the members and retry.",
  },
  commit: {
    outcome: "unknown",
    message:
      "Timed out before the entry was committed and applied on this node. It may still take effect.",
  },
  confirmation: {
    outcome: "failed",
    message: "Timed out waiting for a quorum to confirm the read.",
  },
  apply: {
    outcome: "failed",
    message: "Timed out waiting for the state machine to reach the read index.",
  },
  leader: { outcome: "failed", message: "Timed out waiting for a leader." },
  catchUp: {
    outcome: "failed",
    message:
      "Timed out waiting for the learner to catch up or make progress. It remains a learner and keeps replicating; retry.",
  },
  transfer: {
    outcome: "unknown",
    message: "Timed out waiting for the leadership transfer. It may still complete.",
  },
  snapshotBegin: { outcome: "failed", message: "Timed out before the snapshot could start." },
  snapshot: {
    outcome: "unknown",
    message: "Timed out waiting for the snapshot. It continues in the background.",
  },
} as const;

/**
 * @param stage - the stage that the call was waiting for.
 * @param cause - the failure of the first snapshot, if the call was waiting for that.
 */
export function timeoutError(stage: keyof typeof timeouts, cause?: unknown): RaftError {
  const { outcome, message } = timeouts[stage];
  const reason =
    cause === undefined
      ? ""
      : ` Commands wait for the first snapshot, which failed: ${describeCause(cause)}.`;
  return new RaftError("OCTOPII_RAFT_TIMEOUT", message + reason, { outcome, cause });
}

export function resultMissed(): RaftError {
  const message =
    "The proposal may have been committed, but this node received a snapshot in place of its entry.";
  return new RaftError("OCTOPII_RAFT_LEADERSHIP_LOST", message, { outcome: "unknown" });
}

export function leadershipLost(): RaftError {
  const message =
    "Leadership was lost before the proposal was committed, and another leader's entry replaced it.";
  return failure("OCTOPII_RAFT_LEADERSHIP_LOST", message);
}

/**
 * The change is committed, but its call also waits until a quorum of voters has persisted that
 * fact. Until then, they may still use the old configuration, and need a removed node's vote.
 */
export function unconfirmedChange(): RaftError {
  const message =
    "The membership change was applied on this node, but leadership was lost before a quorum confirmed it. Retry the change (it is idempotent) before shutting down any removed node.";
  return new RaftError("OCTOPII_RAFT_LEADERSHIP_LOST", message, { outcome: "unknown" });
}
