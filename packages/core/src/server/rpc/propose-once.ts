import type { RpcContext } from "@octopii/rpc";
import { decodeEnvelope, encodeOpenInCluster, isOpen } from "../../protocol/envelope.js";
import { proposeMethod } from "../../protocol/methods.js";
import type { AttemptLimits } from "../../protocol/retry.js";
import { CoreError, findCommandError } from "../../types/errors.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { type Forwarder, getForwardedCaller, isForwarded } from "./forwarder.js";

/**
 * Makes one attempt to commit an encoded envelope, here or through the leader.
 * @param context - The call, if the entry came from another process.
 */
export async function proposeOnce(
  { dependencies: { clock } }: NodeContext,
  { group, diskMonitor, bootstrapper, forwarder }: RunningNode & { readonly forwarder: Forwarder },
  data: Uint8Array,
  limits: AttemptLimits,
  context: RpcContext | undefined,
): Promise<Uint8Array> {
  group.expectWorking();
  diskMonitor.checkEntry(data);
  let isAppliedHere = false;
  const runHere = (left: AttemptLimits): Promise<Uint8Array> => {
    isAppliedHere = true;
    return group.propose(isOpen(data) ? encodeOpenInCluster(bootstrapper.clusterId) : data, left);
  };
  const startedAt = clock.now();
  const result = await forwarder.run(
    { method: proposeMethod, request: data, runHere, context, onLeaderChange: "drain" },
    limits,
  );
  if (isAppliedHere) return result;
  // Wait for the entry, so that a stale query on this follower sees it. The command has been
  // committed, so a failure to catch up must not fail the call.
  const timeoutMs = Math.max(0, limits.timeoutMs - (clock.now() - startedAt));
  await group.raft.readIndex({ ...limits, timeoutMs }).catch(() => undefined);
  // The response is a view of a transport buffer.
  return result.slice();
}

/** @throws {CoreError} if another process may not propose the entry. */
export function validateRemoteEntry(
  { config, dependencies }: NodeContext,
  data: Uint8Array,
  context: RpcContext,
): void {
  const isMembersOwn = isForwarded(context) && getForwardedCaller(context) === undefined;
  if (!dependencies.remoteProposals && !isMembersOwn)
    throw new CoreError(
      "OCTOPII_PERMISSION_DENIED",
      "Permission denied: this node accepts no proposals from clients. Use the client of the application that it runs.",
    );
  const envelope = decodeEnvelope(data);
  const { kind } = envelope;
  if ("command" in envelope) {
    const rejection = findCommandError(envelope.command, config.maxEntryBytes);
    if (rejection !== null) throw rejection;
  } else if (kind !== "open" && kind !== "close" && kind !== "malformed") {
    // Every other kind is internal, and would bypass the permission and checks of its operation.
    const message = `A ${kind} entry cannot be proposed directly. Use an admin operation, such as skipEntry().`;
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
}
