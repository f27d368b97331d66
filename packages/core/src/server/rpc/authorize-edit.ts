import type { RpcContext } from "@octopii/rpc";
import type { NodeContext } from "../node-context.js";
import { audit } from "../permissions/audit.js";
import { getForwardedCaller } from "./forwarder.js";

/** Implements `EmbeddedNode.authorizeEdit`. */
export function authorizeEdit(
  { permissions, dependencies }: NodeContext,
  context: RpcContext,
  details: object,
): void {
  const { peer } = context;
  const caller = permissions.getCaller(peer, getForwardedCaller(context));
  const denial = permissions.findDenial(caller, "edit");
  const via = caller === peer ? undefined : peer;
  const call = { operation: "edit", caller, via, arguments: details };
  audit(dependencies.logger, denial === null ? "allowed" : "denied", call, denial ?? undefined);
  if (denial !== null) throw denial;
}
