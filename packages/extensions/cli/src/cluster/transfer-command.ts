import { CoreError, type NodeStatus } from "@octopii/core";
import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { runChange } from "../client/requests.ts";
import { parseNodeId } from "../command/argument-parsers.ts";
import { toActionWith } from "../command/command.ts";
import { printResult } from "../terminal/output.ts";
import { requireMember } from "./members-command.ts";

const help = `
The leader first brings the target up to date, so no data is lost and the
cluster is only briefly without a leader.

Example:
  octopii transfer 2    before shutting down the current leader's machine

Exit codes: 0 the target is the leader; 1 leadership did not move, moved to
another node, or the outcome is unknown; 2 invalid input.`;

export function addTransferCommand(program: Command): void {
  addClusterOptions(program.command("transfer"))
    .argument("<id>", "the new leader, which must be a voter", parseNodeId)
    .addHelpText("after", help)
    .action(toActionWith(withCluster, transfer));
}

async function transfer(call: ClusterCall, id: number): Promise<void> {
  const { client, timeoutMs } = call;
  const status = await fetchLeaderStatus(call);
  const problem = requireMember(id)(status) ?? findTargetProblem(status, id);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_TRANSFER_FAILED", problem);
  if (status.leaderId !== id)
    await runChange((limits) => client.transferLeadership(id, limits), {
      what: `node ${id} is the leader`,
      check: "octopii status",
      timeoutMs,
    });
  printResult(call, { leader: id }, `Node ${id} is the leader.`);
}

/** Returns why a member cannot become leader, or null if it can. */
function findTargetProblem({ members }: NodeStatus, id: number): string | null {
  return members.find((member) => member.id === id)?.membership === "learner"
    ? `Node ${id} is a learner and cannot become leader. Run "octopii members promote ${id}" first.`
    : null;
}
