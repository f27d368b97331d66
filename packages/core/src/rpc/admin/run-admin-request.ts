import { describeCause, isObject } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import type { RpcContext } from "@octopii/rpc";
import { withReadmission } from "../../cluster/membership/promote-replicas.js";
import type { VoterGuard } from "../../cluster/membership/voter-guard.js";
import type { Timekeeper } from "../../cluster/time/timekeeper.js";
import type { Lifecycle } from "../../context/lifecycle.js";
import type { NodeParts } from "../../context/node-parts.js";
import { type AuditedCall, audit } from "../../permissions/audit.js";
import {
  type AdminRequest,
  adminMethod,
  findAdminRequestError,
  isIdempotent,
} from "../../protocol/admin-request.js";
import { backupOffEntry, encodeNonce } from "../../protocol/envelope.js";
import { type AttemptLimits, RetryState } from "../../protocol/retry.js";
import type { RunningBackup } from "../../types/backup-extension.js";
import type { CallOptions } from "../../types/call-options.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import { type Forwarder, getForwardedCaller } from "../forwarder.js";
import { revokeOnLeader } from "./revoke-certificate.js";
import { runOnLeader } from "./run-on-leader.js";

const argumentNames: readonly string[] = ["id", "newId", "address", "index", "serialNumber"];

interface Parts extends NodeParts {
  readonly timekeeper: Timekeeper;
  readonly forwarder: Forwarder;
  readonly voterGuard: VoterGuard;
  readonly continuousBackup: RunningBackup | undefined;
}

/**
 * Checks the caller's permission, writes an audit record, and runs an admin operation on the
 * leader. The leader checks a forwarded one again, because a follower's membership may be stale.
 * @param context - The RPC that carries the request; undefined if it comes from this process.
 */
export async function runAdminRequest(
  life: Lifecycle<Parts>,
  request: AdminRequest,
  options: CallOptions,
  context?: RpcContext,
): Promise<unknown> {
  const { logger, permissions } = life.context;
  const retries = life.createRetryContext(options);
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
    const caller = context && permissions.getCaller(context.peer, getForwardedCaller(context));
    if (caller !== sender) call = { ...call, caller, via: sender };
    const attempt = (limits: AttemptLimits): Promise<unknown> => {
      const ready = life.expectReady();
      if (caller !== undefined) permissions.checkAdminRequest(caller, request);
      if (!isAudited) audit(logger, "allowed", call);
      isAudited = true;
      const runHere = (left: AttemptLimits) => runChange(ready, request, caller, left);
      return ready.forwarder.run(
        { method: adminMethod, request, runHere, context, onLeaderChange: "wait" },
        limits,
      );
    };
    const run = (): Promise<unknown> => retries.run(attempt, new RetryState(isIdempotent(request)));
    if (context === undefined || caller === undefined || life.running === null) return await run();
    // With `discovery`, scaling down and up again reuses node IDs. As an exception, a new node may
    // therefore join under a removed ID if it runs at its replica's address.
    return await withReadmission(life.running, caller, request, context.signal, run);
  } catch (error) {
    const isDenied = isCoreError(error, "OCTOPII_PERMISSION_DENIED");
    audit(logger, isDenied ? "denied" : "failed", call, error);
    throw error;
  }
}

function runChange(
  node: Parts,
  request: AdminRequest,
  caller: PeerIdentity | undefined,
  limits: AttemptLimits,
): Promise<unknown> {
  if (request.type === "claimBackup") return claimBackup(node, limits);
  if (request.type === "resetTime") return resetTime(node, limits);
  if (request.type === "turnOffBackup") return turnOffBackup(node, limits);
  if (request.type === "revoke") return revokeOnLeader(node, request.serialNumber, caller, limits);
  // A member may call `addLearner` for itself to update its address. If that request is queued
  // behind the member's removal, it would add the node again, although a removed node may not
  // rejoin. `membersOnly` makes Raft reject it in that case.
  const membersOnly =
    request.type === "addLearner" &&
    request.id === caller?.nodeId &&
    node.group.raft.isMember(request.id);
  return runOnLeader(node, request, { ...limits, ...(membersOnly && { membersOnly }) });
}

async function claimBackup(
  { group, continuousBackup }: Parts,
  limits: AttemptLimits,
): Promise<unknown> {
  await group.raft.readIndex(limits);
  // Takes over the backup's destination: starts a new history there, unless this cluster already
  // owns the current one.
  if (continuousBackup !== undefined) return continuousBackup.claim(limits);
  const message = "The leader has no continuous backup. Give every node the option backup.";
  throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
}

async function turnOffBackup({ config, group }: Parts, limits: AttemptLimits): Promise<void> {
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
  { dependencies: { replicatedTime }, group, timekeeper }: Parts,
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
