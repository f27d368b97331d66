import type { PeerIdentity } from "@octopii/interfaces";
import type { NodeContext } from "../context/node-context.ts";
import { audit } from "../permissions/audit.ts";
import { attachedPeers } from "../permissions/permissions.ts";
import type { CommandCall } from "../types/command-call.ts";
import { CoreError } from "../types/errors.ts";
import { getForwardedCaller, isForwarded } from "./forwarder.ts";

/** The ordinary commands that have been logged. Each connection has its own identity object. */
const loggedCommands = new WeakMap<PeerIdentity, Set<string>>();

/**
 * Checks that a caller may run a command of the application, and writes an audit record.
 * `CommandCall.access` says what each level requires and which calls are logged.
 */
export function authorizeCommand(
  { permissions, logger }: NodeContext,
  { context: rpc, access, command, details }: CommandCall,
): void {
  // An attached peer stands for this process, so its call is treated as a local one.
  const context = rpc && attachedPeers.has(rpc.peer) ? undefined : rpc;
  const peer = context?.peer;
  // The router has already checked an ordinary write. Continue only to log an administrator's first
  // use of the command on this connection.
  if (access === "read-write" && !(peer?.role === "admin" && isFirstCall(peer, command))) return;
  const named = context && isForwarded(context) ? getForwardedCaller(context) : undefined;
  // A forwarded call that names no caller was made by the forwarding member's own process.
  if (access === "internal" && (!context || (isForwarded(context) && !named))) return;
  // The name in a forwarded call is unproven. `getCaller` keeps a learner from gaining rights by
  // naming an administrator.
  const caller = peer && access === "admin" ? permissions.getCaller(peer, named) : (named ?? peer);
  const operation = access === "admin" ? "edit" : "propose";
  const denial =
    access === "internal"
      ? new CoreError(
          "OCTOPII_PERMISSION_DENIED",
          "Permission denied: the command is internal, so no client may call it. Call it in a node's own process, or use another command.",
        )
      : caller && permissions.findDenial(caller, operation);
  const call = { operation, caller, via: named && peer, arguments: { command, ...details } };
  audit(logger, denial ? "denied" : "allowed", call, denial ?? undefined);
  if (denial) throw denial;
}

function isFirstCall(peer: PeerIdentity, command: string): boolean {
  const logged = loggedCommands.getOrInsertComputed(peer, () => new Set());
  if (logged.has(command)) return false;
  logged.add(command);
  return true;
}
