import type { NodeId } from "@octopii/interfaces";
import {
  type AdminMessage,
  adminMethod,
  validateAdminRequest,
} from "../../protocol/admin-request.js";
import type { RetryContext } from "../../protocol/retry.js";
import type { CallOptions } from "../../types/call-options.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import { runOnLeader } from "./run-on-leader.js";
import type { LeaderContext } from "./skip-entry.js";

/** What {@link runOrForward} needs from the node. */
interface ForwardingContext {
  readonly id: NodeId;
  /** @throws {CoreError} `NOT_RUNNING` */
  expectRunning(): LeaderContext;
  attempts(options: CallOptions): RetryContext;
}

/** Runs an admin operation if this node is the leader, and otherwise forwards it to the leader. */
export async function runOrForward(
  { id, expectRunning, attempts }: ForwardingContext,
  { request, forwarded }: AdminMessage,
  options: CallOptions,
): Promise<void> {
  const problem = validateAdminRequest(request);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem);
  const tries = attempts(options);
  // Forward at most once. While nodes disagree about the leader, a request could otherwise loop.
  if (forwarded) return tries.once((limits) => runOnLeader(expectRunning(), request, limits));
  const attempt = async (limits: RetryContext["options"]): Promise<void> => {
    const running = expectRunning();
    const { leaderId } = running.group.raft;
    if (leaderId === id || leaderId === 0) return runOnLeader(running, request, limits);
    return running.memberCalls.callNow(leaderId, adminMethod, { request, forwarded: true }, limits);
  };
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
