import { inspectNode, type RecoveryInfo, recoverCluster } from "@octopii/core";
import { type Command, Option } from "commander";
import type { CommandContext } from "../command/command.js";
import { readNodeConfig } from "../config/node-config.js";
import { validateDirectoryOwner } from "../files/ownership.js";

const help = `
Use this command only when a majority of the voters have permanently lost their
data. Run it without --yes on every surviving node, and choose the node with the
highest last term. Among equals, choose the one with the highest last index.
After recovery, start that node and have others join it, with empty directories
and new IDs. Restart all clients that had open sessions, because the cluster may
confuse their sessions with new ones. With discovery, the other replicas keep
their IDs: stop all of them, and empty their directories before any starts.

A corrupt or quarantined log is repaired: the node keeps its entries up to the
first gap that its snapshot does not cover.

Entries stored only on the lost disks are gone. Never start another member of
the old cluster with its old directory: a majority of them would form a second
cluster.

Examples:
  octopii recover --config node-2.json          show how much the node has
  octopii recover --config node-2.json --yes    make it the only member

Exit codes: 0 success; 1 failure; 2 invalid input.`;

export function addRecoverCommand(program: Command, { io }: CommandContext): void {
  program
    .command("recover")
    .description("Rebuild a cluster from one node after losing the quorum")
    .addOption(
      new Option("--config <file>", "a stopped survivor (default: the OCTOPII_* variables)").env(
        "OCTOPII_CONFIG",
      ),
    )
    .option("--yes", "perform the recovery (default: only inspect the node's data)")
    .option("--json", "print the result as JSON")
    .addHelpText("after", help)
    .action(async (options: { config?: string; yes?: true; json?: true }) => {
      // This command opens no connection, so it does not load a custom transport.
      const node = readNodeConfig(options.config, "auto");
      validateDirectoryOwner(node.directory);
      const { cluster, discovery } = node;
      const recovered = options.yes === true;
      const { nodeId: id, ...log } = await (recovered ? recoverCluster(node) : inspectNode(node));
      const rejoin =
        discovery === undefined
          ? "Start it, have others join with empty directories and new IDs"
          : "Stop every other replica and empty its directory, even if it was just replaced. Then start all replicas";
      const nextSteps = recovered
        ? `It is now the only member of cluster ${cluster}. ${rejoin}, and restart clients that had open sessions.`
        : `Nothing was changed. With --yes, node ${id} becomes the only member of cluster ${cluster} and all these entries count as committed.`;
      const oldState = log.stateBackups
        ? `A recovery rebuilds the state, and keeps its old files in ${log.stateBackups.join(" and ")}. They may hold lost writes.\n`
        : "";
      io.stdout.write(
        options.json
          ? `${JSON.stringify({ cluster, node: id, ...log, recovered })}\n`
          : `${describeLog(id, log)}\n${describeSalvage(log)}${oldState}${nextSteps}\n`,
      );
    });
}

function describeSalvage({ lastIndex, salvage }: Omit<RecoveryInfo, "nodeId">): string {
  if (salvage === undefined) return "";
  const { source, lastWrittenIndex, otherLosses } = salvage;
  const entries =
    lastWrittenIndex > lastIndex ? [`entries ${lastIndex + 1} to ${lastWrittenIndex}`] : [];
  const losses = [...entries, ...otherLosses].map((loss) => `lost: ${loss}\n`);
  return `The entries are salvaged from ${source}.\n${losses.join("")}`;
}

function describeLog(
  id: number,
  { lastIndex, lastTerm, commitIndex }: Omit<RecoveryInfo, "nodeId">,
): string {
  const known =
    commitIndex < lastIndex ? `; entries up to ${commitIndex} are known to be committed` : "";
  const lost =
    commitIndex > lastIndex
      ? `; later entries up to ${commitIndex} were committed but are lost`
      : "";
  return `Node ${id} has all entries up to index ${lastIndex} (term ${lastTerm})${known}${lost}.`;
}
