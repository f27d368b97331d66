import { getErrorMessage } from "@octopii/common";
import type { Logger, PeerIdentity } from "@octopii/interfaces";

/** An administrative operation, and the identity that requested it. */
export interface AuditedCall {
  readonly operation: string;
  /** Undefined for a call by the node's own process. */
  readonly caller: PeerIdentity | undefined;
  /** The peer that forwarded the call. */
  readonly via?: PeerIdentity | undefined;
  readonly arguments?: object;
}

/** Logs an audit record. It is a warning, so that the default logger shows it. */
export function audit(
  logger: Logger,
  result: "allowed" | "denied" | "failed",
  { caller, via, ...call }: AuditedCall,
  error?: unknown,
): void {
  const fields = {
    audit: true,
    ...call,
    ...(caller === undefined ? { caller: "(local)" } : describeCaller(caller)),
    ...(via !== undefined && { via: via.name }),
    ...(error !== undefined && { reason: getErrorMessage(error) }),
  };
  logger.warn(fields, `Administrative operation ${result}`);
}

function describeCaller({ name, nodeId, role, serialNumber }: PeerIdentity): object {
  return {
    caller: name,
    ...(nodeId === null ? { role: role ?? "none" } : { role: "node", callerId: nodeId }),
    ...(serialNumber !== undefined && { serialNumber }),
  };
}
