import { type Client, CoreError, type NodeStatus } from "@octopii/core";
import type { ClusterCall } from "./cluster-command.ts";
import { runRead } from "./requests.ts";

/**
 * Returns the leader's status. If there is no leader, returns the status of the member with the
 * highest applied index.
 */
export function fetchLeaderStatus(
  call: Pick<ClusterCall, "client" | "config" | "timeoutMs">,
): Promise<NodeStatus> {
  const { client, config } = call;
  return runRead(async ({ timeoutMs }) => {
    const responses: NodeStatus[] = [];
    const queryNode = async (address: string): Promise<NodeStatus> => {
      const status = await client.status(address, { timeoutMs });
      responses.push(status);
      return fetchKnownLeader(client, status, timeoutMs);
    };
    try {
      return await Promise.any(config.addresses.map(queryNode));
    } catch (error) {
      const [newest] = responses.sort((a, b) => b.appliedIndex - a.appliedIndex);
      if (newest !== undefined) return newest;
      // Report the first failure, because the others usually have the same cause.
      throw error instanceof AggregateError ? error.errors[0] : error;
    }
  }, call);
}

/**
 * Returns the status of the leader that `status` names. A removed member may name no leader, or an
 * old one.
 * @throws `OCTOPII_UNAVAILABLE` if it names no current leader.
 */
async function fetchKnownLeader(
  client: Client,
  status: NodeStatus,
  timeoutMs: number,
): Promise<NodeStatus> {
  const { id, leaderId, members } = status;
  if (id === leaderId) return status;
  const address = members.find((member) => member.id === leaderId)?.address ?? null;
  const leader = address === null ? null : await client.status(address, { timeoutMs });
  if (leader !== null && leader.id === leader.leaderId) return leader;
  throw new CoreError("OCTOPII_UNAVAILABLE", `Node ${id} does not know the current leader.`);
}
