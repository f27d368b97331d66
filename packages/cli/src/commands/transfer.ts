import { CoreError, type NodeStatus } from "@octopii/core";
import { change } from "../ask.js";
import { clusterCommand } from "../cluster-command.js";
import { type Command, usageError } from "../command.js";
import { askLeader } from "../config/ask-leader.js";
import { clientConfigDefault } from "../config/client-config.js";
import { nodeId } from "../operator-arguments.js";

const command = "transfer";

const help = `Hands the leadership of a running cluster to another node.

usage: octopii transfer ID [OPTIONS]

  --config FILE    how to reach the cluster;
                   default ${clientConfigDefault}, which octopii dev writes
  --timeout S      how many seconds to wait for it; default 10
  --json           print the answer as JSON
  --help           print this

example:
  octopii transfer 2      before the machine of the leader is shut down

The node must have a vote. It is brought up to date first, so the cluster is
without a leader for a moment only, and nothing is lost.

Exit code: 0 it leads; 1 leadership stayed, or went to another, or nobody
knows; 2 bad input.
`;

export const transferCommand: Command = clusterCommand({
  name: command,
  summary: "hand leadership to another node",
  help,
  parse: ({ positionals }) => {
    if (positionals.length !== 1) throw usageError("transfer takes the ID of a node", command);
    return nodeId(command, positionals[0]);
  },
  async run(id, { client, config, timeoutMs, json, io }) {
    const status = await askLeader(client, config, timeoutMs);
    const problem = obstacle(status, id);
    if (problem !== null) throw new CoreError("OCTOPII_CORE_TRANSFER_FAILED", problem);
    const terms = { what: `node ${id} leads`, check: "octopii status", timeoutMs };
    if (status.leaderId !== id)
      await change((limit) => client.transferLeadership(id, { timeoutMs: limit }), terms);
    io.stdout.write(json ? `${JSON.stringify({ leader: id })}\n` : `Node ${id} leads.\n`);
    return 0;
  },
});

/** Why the cluster as it is cannot be led by this node from now on; null where nothing speaks against it. */
function obstacle({ members }: NodeStatus, id: number): string | null {
  const member = members.find((one) => one.id === id);
  if (member === undefined) return `Node ${id} is no member; "octopii members" lists them.`;
  return member.membership === "learner"
    ? `Node ${id} has no vote, so it cannot lead; see "octopii members promote".`
    : null;
}
