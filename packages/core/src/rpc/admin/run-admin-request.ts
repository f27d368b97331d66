import type { RpcContext } from "@octopii/rpc";
import { withReadmission } from "../../cluster/membership/promote-replicas.ts";
import type { Lifecycle } from "../../context/lifecycle.ts";
import { type AuditedCall, audit } from "../../permissions/audit.ts";
import {
  type AdminRequest,
  adminMethod,
  findAdminRequestError,
  isIdempotent,
} from "../../protocol/admin-request.ts";
import { type AttemptLimits, RetryState } from "../../protocol/retry.ts";
import type { CallOptions } from "../../types/call-options.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import { getForwardedCaller } from "../forwarder.ts";
import { type AdminParts, runOnLeader } from "./run-on-leader.ts";

const argumentNames: readonly string[] = ["id", "newId", "address", "index", "serialNumber"];

/**
 * Checks the caller's permission, writes an audit record, and runs an admin operation on the
 * leader. The leader checks a forwarded one again, because a follower's membership may be stale.
 * @param context - The RPC that carries the request; undefined if it comes from this process.
 */
export async function runAdminRequest(
  life: Lifecycle<AdminParts>,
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
      const runHere = (left: AttemptLimits) => runOnLeader(ready, request, caller, left);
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
