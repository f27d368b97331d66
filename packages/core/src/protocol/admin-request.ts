import type { NodeId } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, RpcError, voidCodec } from "@octopii/rpc";
import { isAddress } from "../types/address.js";

/** One operation, as it travels. */
export type AdminRequest =
  | {
      readonly type: "addLearner" | "addVoter" | "updateAddress";
      readonly id: NodeId;
      readonly address: string;
    }
  | { readonly type: "promote" | "demote" | "remove" | "transfer"; readonly id: NodeId }
  | { readonly type: "skip"; readonly index: number }
  | {
      readonly type: "replace";
      readonly id: NodeId;
      readonly newId: NodeId;
      readonly address: string;
    };

/** An operation for whoever takes it, or, if a member has passed it on already, for the leader and nobody else. */
export interface AdminMessage {
  readonly request: AdminRequest;
  readonly forwarded: boolean;
}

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

/** What is wrong with a request, as a sentence; null if nothing is. It may come from a peer, so nothing of its shape is taken for granted. */
export function validateAdminRequest(request: AdminRequest): string | null {
  const { type, id, newId, address, index } = (request ?? {}) as Partial<
    Record<"type" | "id" | "newId" | "address" | "index", unknown>
  >;
  if (type === "skip")
    return isCount(index)
      ? null
      : `An entry's index is a whole number above 0, not ${JSON.stringify(index)}.`;
  if (!withAddress.includes(type) && !withoutAddress.includes(type))
    return `There is no operation ${JSON.stringify(type)}.`;
  for (const one of type === "replace" ? [id, newId] : [id]) {
    if (!isCount(one)) return `A node's id is a whole number above 0, not ${JSON.stringify(one)}.`;
  }
  if (type === "replace" && id === newId)
    return `Node ${String(id)} cannot take its own place; give the newcomer another id.`;
  if (!withAddress.includes(type) || isAddress(address, 1)) return null;
  return `A member's address is host:port, not ${JSON.stringify(address)}.`;
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) > 0;

function checkMessage(value: unknown): AdminMessage {
  const { request, forwarded } = (value ?? {}) as Partial<AdminMessage>;
  const problem = validateAdminRequest(request as AdminRequest);
  if (problem !== null) throw new RpcError("INVALID_ARGUMENT", problem, { outcome: "failed" });
  return { request: request as AdminRequest, forwarded: forwarded === true };
}

/** Has the cluster carry out an operation, through whichever member is asked. */
export const adminMethod: Method<AdminMessage, void> = defineMethod("octopii.operate", {
  request: cborCodec<AdminMessage>({ check: checkMessage }),
  response: voidCodec,
});
