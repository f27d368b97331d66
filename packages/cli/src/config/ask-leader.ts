import { type Client, CoreError, type NodeStatus } from "@octopii/core";
import { read } from "../ask.js";
import type { ClientConfig } from "./client-config.js";

/**
 * What the leader says of its cluster; while nobody leads, what the member says that has applied most.
 * @param limitMs - how long to wait for it. Default: what a person at a terminal waits.
 */
export function askLeader(
  client: Client,
  { addresses }: ClientConfig,
  limitMs?: number,
): Promise<NodeStatus> {
  return read(
    async (timeoutMs) => {
      const answers: NodeStatus[] = [];
      const ask = async (address: string): Promise<NodeStatus> => {
        const status = await client.status(address, { timeoutMs });
        answers.push(status);
        return leaderBehind(client, status, timeoutMs);
      };
      try {
        return await Promise.any(addresses.map(ask));
      } catch (error) {
        const [newest] = answers.sort((a, b) => b.appliedIndex - a.appliedIndex);
        if (newest !== undefined) return newest;
        // The first's failure, as the others fail for the same reason more often than not.
        throw error instanceof AggregateError ? error.errors[0] : error;
      }
    },
    { timeoutMs: limitMs },
  );
}

/** The leader of whom a member knows. One that was removed may know of none, or of an old one. @throws if that does not lead. */
async function leaderBehind(
  client: Client,
  status: NodeStatus,
  timeoutMs: number,
): Promise<NodeStatus> {
  const { id, leaderId, members } = status;
  if (id === leaderId) return status;
  const address = members.find((member) => member.id === leaderId)?.address ?? null;
  const leader = address === null ? null : await client.status(address, { timeoutMs });
  if (leader !== null && leader.id === leader.leaderId) return leader;
  throw new CoreError("OCTOPII_CORE_UNAVAILABLE", `Node ${id} knows of no leader.`);
}
