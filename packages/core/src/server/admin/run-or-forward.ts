import type { PeerIdentity } from "@octopii/interfaces";
import {
  type AdminMessage,
  adminMethod,
  validateAdminRequest,
} from "../../protocol/admin-request.js";
import type { RetryContext } from "../../protocol/retry.js";
import type { CallOptions } from "../../types/call-options.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import { withReadmission } from "../bootstrap/promote-replicas.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { type AuditedCall, audit } from "../permissions/audit.js";
import { revokeOnLeader } from "./revoke-certificate.js";
import { runOnLeader } from "./run-on-leader.js";

const argumentNames: readonly string[] = ["id", "newId", "address", "index", "serialNumber"];

/** What {@link runOrForward} needs from the node. */
interface ForwardingContext {
  readonly node: NodeContext;
  /** Null until the node has started. */
  readonly running: RunningNode | null;
  /** @throws {CoreError} `CLOSED` */
  expectRunning(): RunningNode;
  attempts(options: CallOptions): RetryContext;
}

/**
 * Runs an admin operation if this node is the leader, and otherwise forwards it to the leader. Both
 * check the caller's permission, because a follower's membership may be stale, and both write an
 * audit record.
 * @param sender - The peer that sent the message; undefined if it comes from this process.
 */
export async function runOrForward(
  context: ForwardingContext,
  message: AdminMessage,
  options: CallOptions,
  sender?: PeerIdentity,
): Promise<void> {
  const { node, running } = context;
  const { logger } = node.dependencies;
  const problem = validateAdminRequest(message.request);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem);
  const { type: operation, ...rest } = message.request;
  // A peer can add any field to a request.
  const known = Object.entries(rest).filter(
    ([name, value]) => argumentNames.includes(name) && String(value).length <= 300,
  );
  // The sender is responsible until it is known that it may name another caller.
  let call: AuditedCall = { operation, arguments: Object.fromEntries(known), caller: sender };
  let isAllowed = false;
  const onAllowed = (): void => {
    if (!isAllowed) audit(logger, "allowed", call);
    isAllowed = true;
  };
  try {
    const caller = sender && node.permissions.getCaller(sender, message);
    if (caller !== sender) call = { ...call, caller, via: sender };
    const run = (): Promise<void> =>
      runChecked(context, { ...message, ...(caller && { caller }) }, options, onAllowed);
    const { signal } = options ?? {};
    if (caller === undefined || running === null || signal === undefined) return await run();
    const host = { context: node, running, signal };
    await withReadmission(host, caller, message.request, run);
  } catch (error) {
    const isDenied = isCoreError(error, "OCTOPII_PERMISSION_DENIED");
    audit(logger, isDenied ? "denied" : "failed", call, error);
    throw error;
  }
}

async function runChecked(
  {
    node: {
      config: { id },
      permissions,
    },
    expectRunning,
    attempts,
  }: ForwardingContext,
  message: AdminMessage,
  options: CallOptions,
  onAllowed: () => void,
): Promise<void> {
  const { request, forwarded, caller } = message;
  const tries = attempts(options);
  const attempt = async (limits: RetryContext["options"]): Promise<void> => {
    const running = expectRunning();
    if (caller !== undefined) permissions.checkAdminRequest(caller, request);
    onAllowed();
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
    if (request.type === "revoke")
      return revokeOnLeader(running, request.serialNumber, caller, limits);
    // A member's request may be queued behind its own removal, and must not undo that.
    const membersOnly =
      request.type === "addLearner" && request.id === caller?.nodeId && raft.isMember(request.id);
    return runOnLeader(running, request, { ...limits, ...(membersOnly && { membersOnly }) });
  };
  if (forwarded) return tries.once(attempt);
  try {
    await tries.run(attempt);
  } catch (error) {
    const isResponseLost = isCoreError(error, "OCTOPII_UNAVAILABLE") && error.outcome === "unknown";
    if (!["updateAddress", "revoke"].includes(request.type) || !isResponseLost) throw error;
    // Changing the address of this node or the leader, or revoking a certificate of either, may
    // close their connection before the response arrives. The operation is idempotent, so retry it.
    await tries.run(attempt, true).catch((later: unknown) => {
      // A failed retry says nothing about the first attempt, so keep the original error.
      throw isCoreError(later) ? error : later;
    });
  }
}
