import type { NodeId } from "@octopii/interfaces";
import {
  type AdminMessage,
  adminMethod,
  validateAdminRequest,
} from "../../protocol/admin-request.js";
import type { RetryContext } from "../../protocol/retry.js";
import type { CallOptions } from "../../types/call-options.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import type { Permissions } from "../permissions/permissions.js";
import { runOnLeader } from "./run-on-leader.js";
import type { LeaderContext } from "./skip-entry.js";

/** What {@link runOrForward} needs from the node. */
interface ForwardingContext {
  readonly id: NodeId;
  readonly permissions: Permissions;
  /** @throws {CoreError} `NOT_RUNNING` */
  expectRunning(): LeaderContext;
  attempts(options: CallOptions): RetryContext;
}

/**
 * Runs an admin operation if this node is the leader, and otherwise forwards it to the leader. Both
 * check the caller's permission, because a follower's membership may be stale. A message without a
 * caller comes from this process.
 */
export async function runOrForward(
  { id, permissions, expectRunning, attempts }: ForwardingContext,
  message: AdminMessage,
  options: CallOptions,
): Promise<void> {
  const { request, forwarded, caller } = message;
  const problem = validateAdminRequest(request);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem);
  const tries = attempts(options);
  const attempt = async (limits: RetryContext["options"]): Promise<void> => {
    const running = expectRunning();
    if (caller !== undefined) permissions.checkAdminRequest(caller, request);
    const { raft } = running.group;
    const { leaderId } = raft;
    // Forward at most once. While nodes disagree about the leader, a request could otherwise loop.
    if (!forwarded && leaderId !== id && leaderId !== 0)
      return running.memberCalls.callNow(
        leaderId,
        adminMethod,
        { ...message, forwarded: true },
        limits,
      );
    // A member's request may be queued behind its own removal, and must not undo that.
    const membersOnly =
      request.type === "addLearner" && request.id === caller?.nodeId && raft.isMember(request.id);
    return runOnLeader(running, request, { ...limits, ...(membersOnly && { membersOnly }) });
  };
  if (forwarded) return tries.once(attempt);
  try {
    await tries.run(attempt);
  } catch (error) {
    const isResponseLost =
      isCoreError(error, "OCTOPII_CORE_UNAVAILABLE") && error.outcome === "unknown";
    if (request.type !== "updateAddress" || !isResponseLost) throw error;
    // Changing the address of this node or the leader may close their connection before the
    // response arrives. The operation is idempotent, so retry it.
    await tries.run(attempt, true).catch((later: unknown) => {
      // A failed retry says nothing about the first attempt, so keep the original error.
      throw isCoreError(later) ? error : later;
    });
  }
}
