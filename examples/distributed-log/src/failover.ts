/** Which node to try next, and when to try again. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Node } from "@octopii/core";
import { RpcError } from "@octopii/rpc";

/** A node that takes longer to respond is passed over. No guarantee depends on this time. */
export const peerTimeoutMs = 2_000;
const retryDelayMs = 500;

/** Lists the connected members in a ring that starts after `previous`, to spread the load. */
export function listReachable(node: Node, previous = node.id): number[] {
  const connected = node.membership().filter((member) => member.connectionError === null);
  const ids = connected.map(({ id }) => id).sort((a, b) => a - b);
  return [...ids.filter((id) => id > previous), ...ids.filter((id) => id <= previous)];
}

/** Calls one member after another, until a call succeeds. */
export async function tryMembers(members: number[], call: (member: number) => Promise<unknown>) {
  for (const member of members) {
    try {
      await call(member);
      return;
    } catch (error) {
      console.warn(`Passing over node ${member}: ${String(error)}`);
    }
  }
  throw new RpcError("UNAVAILABLE", "No node accepted the segment. Start a majority of the nodes.");
}

/** Repeats `attempt` until it succeeds, or its error is not transient. */
export async function retry<Result>(
  attempt: () => Promise<Result>,
  isTransient: (error: unknown) => boolean,
): Promise<Result> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error)) throw error;
      console.warn(`Retrying: ${String(error)}`);
      await sleep(retryDelayMs);
    }
  }
}
