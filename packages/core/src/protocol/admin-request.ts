import { formatValue, integer, objectOrEmpty } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, RpcError } from "@octopii/rpc";
import { isAddress } from "../types/node-options.ts";
import { parseSerialNumber } from "./serial-number.ts";

/** An admin operation in its wire format. */
export type AdminRequest =
  | {
      readonly type: "addLearner" | "addVoter" | "updateAddress";
      readonly id: NodeId;
      readonly address: string;
    }
  | { readonly type: "promote" | "demote" | "remove" | "transfer"; readonly id: NodeId }
  | { readonly type: "skip"; readonly index: number }
  | { readonly type: "resetTime" }
  | { readonly type: "claimBackup" }
  | { readonly type: "turnOffBackup" }
  | { readonly type: "revoke"; readonly serialNumber: string; readonly cluster?: string }
  | {
      readonly type: "replace";
      readonly id: NodeId;
      readonly newId: NodeId;
      readonly address: string;
    };

const withAddress: readonly unknown[] = [
  "addLearner",
  "addVoter",
  "updateAddress",
  "replace",
] satisfies AdminRequest["type"][];
const withoutAddress: readonly unknown[] = [
  "promote",
  "demote",
  "remove",
  "transfer",
] satisfies AdminRequest["type"][];
const isPositiveInteger = integer(1).accepts;

/**
 * Returns an error message, or null if the request is valid. It may come from a peer, so its shape
 * is not trusted.
 */
export function findAdminRequestError(request: unknown): string | null {
  const { type, id, newId, address, index, serialNumber } = objectOrEmpty(request);
  if (type === "resetTime" || type === "claimBackup" || type === "turnOffBackup") return null;
  if (type === "revoke")
    return parseSerialNumber(serialNumber) === null
      ? `The serial number must be hexadecimal, got ${formatValue(serialNumber)}.`
      : null;
  if (type === "skip")
    return isPositiveInteger(index)
      ? null
      : `The entry index must be a positive integer, got ${formatValue(index)}.`;
  if (!withAddress.includes(type) && !withoutAddress.includes(type))
    return `Unknown admin operation ${formatValue(type)}.`;
  for (const one of type === "replace" ? [id, newId] : [id]) {
    if (!isPositiveInteger(one))
      return `The node ID must be a positive integer, got ${formatValue(one)}.`;
  }
  if (type === "replace" && id === newId)
    return `Node ${String(id)} cannot replace itself. Give the new node a different ID.`;
  if (!withAddress.includes(type) || isAddress(address, 1)) return null;
  return `The member address must be host:port, got ${formatValue(address)}.`;
}

/**
 * Whether the operation is retried after a lost response. Changing an address or revoking a
 * certificate may close the connection that carries the response.
 */
export const isIdempotent = ({ type }: AdminRequest): boolean =>
  type === "updateAddress" || type === "revoke" || type === "resetTime" || type === "turnOffBackup";

function checkRequest(value: unknown): AdminRequest {
  const problem = findAdminRequestError(value);
  if (problem !== null) throw new RpcError("INVALID_ARGUMENT", problem, { outcome: "failed" });
  return value as AdminRequest;
}

const resultCodec = cborCodec<unknown>();

/** Runs an admin operation through any member. The response is empty unless it has a result. */
export const adminMethod: Method<AdminRequest, unknown> = defineMethod("octopii.operate", {
  request: cborCodec({ check: checkRequest }),
  response: {
    encode: (result) => (result === undefined ? new Uint8Array(0) : resultCodec.encode(result)),
    decode: (bytes) => (bytes.length === 0 ? undefined : resultCodec.decode(bytes)),
  },
});
