import type { NodeId } from "@octopii/interfaces";
import { type Interceptor, RpcError, rpcDefaults } from "@octopii/rpc";

const maxCalls = rpcDefaults.maxHandlers / 2;
const maxMemberCalls = rpcDefaults.maxInboundCalls / 2;

/**
 * A service's stream holds a handler slot for as long as it is open, and writes need the same
 * slots. This interceptor therefore limits services to half of the node's slots, and to half of
 * those of a member's connection.
 */
export function createServiceLimit(): Interceptor {
  const memberCalls = new Map<NodeId, number>();
  let calls = 0;
  const count = (member: NodeId | null, change: number): void => {
    calls += change;
    if (member === null) return;
    const running = (memberCalls.get(member) ?? 0) + change;
    if (running === 0) memberCalls.delete(member);
    else memberCalls.set(member, running);
  };
  return async ({ context }, next) => {
    const member = context?.peer.nodeId ?? null;
    if (calls >= maxCalls) throw createLimitError(`${maxCalls} calls`);
    if (member !== null && memberCalls.get(member) === maxMemberCalls)
      throw createLimitError(`${maxMemberCalls} calls from node ${member}`);
    count(member, 1);
    try {
      return await next();
    } finally {
      count(member, -1);
    }
  };
}

function createLimitError(limit: string): RpcError {
  const message = `The node's services are at their limit of ${limit}. Make fewer calls at once, or close unused streams.`;
  return new RpcError("RESOURCE_EXHAUSTED", message, { outcome: "failed" });
}
