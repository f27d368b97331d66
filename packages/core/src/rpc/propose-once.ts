import type { RpcContext } from "@octopii/rpc";
import type { Settings } from "../options/settings.js";
import type { Permissions } from "../permissions/permissions.js";
import { decodeEnvelope, encodeRandomOpen, isOpen } from "../protocol/envelope.js";
import { toCallerError } from "../protocol/error-mapping.js";
import { proposeMethod } from "../protocol/methods.js";
import { type AttemptLimits, RetryContext, RetryState } from "../protocol/retry.js";
import type { RetryTimers } from "../protocol/retry-timers.js";
import type { RaftGroup } from "../replication/raft-group.js";
import type { DiskMonitor } from "../storage/space/disk-monitor.js";
import { CoreError, findCommandError, isCoreError } from "../types/errors.js";
import { isRejection, type Rejection } from "../types/state-machine.js";
import { authorizeCommand } from "./authorize-command.js";
import { type Forwarder, getForwardedCaller, isForwarded, type LeaderCall } from "./forwarder.js";

export interface ProposeParts {
  readonly group: RaftGroup;
  readonly retryTimers: RetryTimers;
  readonly diskMonitor: DiskMonitor;
  readonly forwarder: Forwarder;
}

/**
 * Makes one attempt to commit an encoded envelope, here or through the leader.
 * May throw synchronously. `RetryContext` converts the errors for the caller.
 * @param context - The call, if the entry came from another process.
 */
export function proposeOnce(
  settings: Settings<"clock" | "random" | "logger"> & { readonly permissions: Permissions },
  parts: ProposeParts,
  data: Uint8Array,
  limits: AttemptLimits,
  context: RpcContext | undefined,
): Promise<Uint8Array> {
  const { group, diskMonitor, forwarder } = parts;
  group.expectWorking();
  diskMonitor.checkEntry(data);
  const call: LeaderCall<Uint8Array, Uint8Array> = {
    method: proposeMethod,
    request: data,
    // The leader chooses the ID of a session, so that a client cannot reopen another one's.
    runHere: (left) =>
      group.propose(
        isOpen(data) ? encodeRandomOpen(settings.dependencies.random) : data,
        left,
        group.executor &&
          ((command, access) => authorizeCommand(settings, { context, access, command })),
      ),
    onForwarded: (response, left) => waitUntilApplied(settings, parts, response, left),
    context,
    onLeaderChange: "drain",
  };
  return forwarder.run(call, limits);
}

/**
 * Settles like the leader's response, but only when this follower has applied the entry, so that
 * its stale queries see the command.
 */
async function waitUntilApplied(
  { dependencies: { clock } }: Settings<"clock">,
  { group, retryTimers }: ProposeParts,
  response: Promise<Uint8Array>,
  limits: AttemptLimits,
): Promise<Uint8Array> {
  const retries = new RetryContext(clock, retryTimers, limits, limits.timeoutMs);
  // A rejection is the result of a committed entry, so it is thrown only after the wait below.
  const result = await response.catch((error: unknown): Rejection => {
    const converted = toCallerError(error);
    if (isRejection(converted)) return converted;
    throw converted;
  });
  await retries
    .run((left) => group.raft.readIndex(left), new RetryState(true))
    .catch((cause: unknown) => {
      if (!isCoreError(cause)) throw cause;
      const message = `The command was committed, but this node has not applied it: ${cause.message}`;
      throw new CoreError(cause.code, message, { outcome: "unknown", cause });
    });
  if (isRejection(result)) throw result;
  // The leader's response is a view of a transport buffer.
  return result.slice();
}

/** @throws {CoreError} if another process may not propose the entry. */
export function validateRemoteEntry(
  { config, dependencies }: Settings<"remoteProposals">,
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
  if (kind === "purge" && isMembersOwn) return;
  if ("command" in envelope) {
    const rejection = findCommandError(envelope.command, config.maxEntryBytes);
    if (rejection !== null) throw rejection;
  } else if (kind !== "open" && kind !== "close" && kind !== "malformed") {
    // Every other kind is internal, and would bypass the permission and checks of its operation.
    const message = `A ${kind} entry cannot be proposed directly. Use an admin operation, such as skipEntry().`;
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
}
