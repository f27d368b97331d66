import { describeCause, isObject } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import type { Membership } from "@octopii/raft-server";
import type { RpcContext } from "@octopii/rpc";
import type { Joining } from "../../cluster/membership/start-joining.js";
import type { VoterGuard } from "../../cluster/membership/voter-guard.js";
import type { Timekeeper } from "../../cluster/time/timekeeper.js";
import type { Settings } from "../../options/settings.js";
import { type AuditedCall, audit } from "../../permissions/audit.js";
import type { Permissions } from "../../permissions/permissions.js";
import {
  type AdminRequest,
  adminMethod,
  findAdminRequestError,
  isIdempotent,
} from "../../protocol/admin-request.js";
import { backupOffEntry, encodeNonce } from "../../protocol/envelope.js";
import { type AttemptLimits, type RetryContext, RetryState } from "../../protocol/retry.js";
import type { RunningBackup } from "../../types/backup-extension.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import { type Forwarder, getForwardedCaller } from "../forwarder.js";
import { type RevocationParts, revokeOnLeader } from "./revoke-certificate.js";
import { runOnLeader } from "./run-on-leader.js";

const argumentNames: readonly string[] = ["id", "newId", "address", "index", "serialNumber"];

interface Context extends Settings<"logger" | "replicatedTime"> {
  readonly permissions: Permissions;
}

interface Parts extends RevocationParts {
  readonly membership: Membership;
  readonly timekeeper: Timekeeper;
  readonly forwarder: Forwarder;
  readonly voterGuard: VoterGuard;
}

/** The parts of a node that {@link runAdminRequest} uses. */
interface AdminDependencies {
  readonly node: Context;
  /** Null until the node has started. */
  readonly joining: Joining | null;
  readonly backup: RunningBackup | undefined;
  /** @throws {CoreError} `CLOSED`, or `UNAVAILABLE` while the node waits for its data. */
  expectReady(): Parts;
}

/**
 * Checks the caller's permission, writes an audit record, and runs an admin operation on the
 * leader. The leader checks a forwarded one again, because a follower's membership may be stale.
 * @param context - The RPC that carries the request; undefined if it comes from this process.
 */
export async function runAdminRequest(
  { node, joining, backup, expectReady }: AdminDependencies,
  request: AdminRequest,
  retries: RetryContext,
  context?: RpcContext,
): Promise<unknown> {
  const { logger } = node.dependencies;
  const problem = findAdminRequestError(request);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem);
  const { type: operation, ...rest } = request;
  // A peer can add any field to a request, and could flood the audit log with it. Record only the
  // known arguments, and only short values.
  const known = Object.entries(rest).filter(
    ([name, value]) => argumentNames.includes(name) && String(value).length <= 300,
  );
  const sender = context?.peer;
  // A forwarded call names its original caller, but any peer could forge that name. The audit
  // record therefore names the sender until `getCaller` has accepted the claim.
  let call: AuditedCall = { operation, arguments: Object.fromEntries(known), caller: sender };
  let isAudited = false;
  try {
    const caller = context && node.permissions.getCaller(context.peer, getForwardedCaller(context));
    if (caller !== sender) call = { ...call, caller, via: sender };
    const attempt = (limits: AttemptLimits): Promise<unknown> => {
      const ready = expectReady();
      if (caller !== undefined) node.permissions.checkAdminRequest(caller, request);
      if (!isAudited) audit(logger, "allowed", call);
      isAudited = true;
      const runHere = (left: AttemptLimits) =>
        request.type === "claimBackup"
          ? claimBackup(backup, ready, left)
          : runChange(node, ready, request, caller, left);
      return ready.forwarder.run(
        { method: adminMethod, request, runHere, context, onLeaderChange: "wait" },
        limits,
      );
    };
    const run = (): Promise<unknown> => retries.run(attempt, new RetryState(isIdempotent(request)));
    if (context === undefined || caller === undefined || joining === null) return await run();
    // With `discovery`, scaling down and up again reuses node IDs. As an exception, a new node may
    // therefore join under a removed ID if it runs at its replica's address.
    return await joining.withReadmission(caller, request, context.signal, run);
  } catch (error) {
    const isDenied = isCoreError(error, "OCTOPII_PERMISSION_DENIED");
    audit(logger, isDenied ? "denied" : "failed", call, error);
    throw error;
  }
}

function runChange(
  node: Context,
  running: Parts,
  request: Exclude<AdminRequest, { type: "claimBackup" }>,
  caller: PeerIdentity | undefined,
  limits: AttemptLimits,
): Promise<void> {
  if (request.type === "resetTime") return resetTime(node, running, limits);
  if (request.type === "turnOffBackup") return turnOffBackup(node, running, limits);
  if (request.type === "revoke")
    return revokeOnLeader(running, request.serialNumber, caller, limits);
  // A member may call `addLearner` for itself to update its address. If that request is queued
  // behind the member's removal, it would add the node again, although a removed node may not
  // rejoin. `membersOnly` makes Raft reject it in that case.
  const membersOnly =
    request.type === "addLearner" &&
    request.id === caller?.nodeId &&
    running.group.raft.isMember(request.id);
  return runOnLeader(running, request, { ...limits, ...(membersOnly && { membersOnly }) });
}

async function claimBackup(
  backup: RunningBackup | undefined,
  { group }: Parts,
  limits: AttemptLimits,
): Promise<unknown> {
  await group.raft.readIndex(limits);
  // Takes over the backup's destination: starts a new history there, unless this cluster already
  // owns the current one.
  if (backup !== undefined) return backup.claim(limits);
  const message = "The leader has no continuous backup. Give every node the option backup.";
  throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
}

async function turnOffBackup(
  { config }: Context,
  { group }: Parts,
  limits: AttemptLimits,
): Promise<void> {
  await group.raft.readIndex(limits);
  if (config.backup !== null) {
    const message = `The leader, node ${config.id}, still has the option backup. Restart every node without it, and retry.`;
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
  // A leader records its use of a backup by replicating a random nonce (see `BackupNonces`). The
  // same kind of entry with the reserved nonce 0 records that the backup is off.
  await group.raft.propose(encodeNonce(backupOffEntry), limits);
}

async function resetTime(
  { dependencies: { replicatedTime } }: Context,
  { group, timekeeper }: Parts,
  limits: AttemptLimits,
): Promise<void> {
  if (replicatedTime === null) {
    const message = "This cluster does not run a store, so it has no time to reset.";
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
  await group.raft.readIndex(limits);
  // Wrong clocks can leave the store's replicated time ahead of the cluster time, which follows a
  // majority of the voters' clocks. The reset removes that lead, so it needs their recent reports.
  await timekeeper.waitUntilCurrent();
  await replicatedTime.reset().catch((cause: unknown) => {
    const outcome = isObject(cause) && cause.outcome === "failed" ? "failed" : "unknown";
    const message = `The leader could not reset the time: ${describeCause(cause)}. Retry.`;
    throw new CoreError("OCTOPII_UNAVAILABLE", message, { outcome, cause });
  });
}
