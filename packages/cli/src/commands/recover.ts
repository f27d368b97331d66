import { recoverCluster, type SurvivingLog, surveyNode } from "@octopii/core";
import { type Command, parseCommandLine, usageError } from "../command.js";
import { readNodeConfig } from "../config/node-config.js";

const help = `Has a cluster go on after most of its voters have lost their disks for ever.

usage: octopii recover --config FILE [OPTIONS]

  --config FILE    the configuration of a node that survived, as octopii node
                   takes it; that node must not be running
  --yes            do it; without it, the node's disk is only looked at
  --json           print the answer as JSON
  --help           print this

examples:
  octopii recover --config node-2.json          how much this node holds
  octopii recover --config node-2.json --yes    it goes on, alone

Look at every node that survived, and take the one that ends in the highest
term; if there are several, the one of them that ends at the highest entry.
Afterwards start it, and have others join it, with empty directories and new
ids. Start all programs again that had sessions open: the cluster may take them
for others.

What only the lost disks held is gone. See to it that no other member of the old
cluster ever runs again with its old directory: most of them together would be a
second cluster.

Exit code: 0 done, or looked at; 1 it failed; 2 bad input.
`;

export const recoverCommand: Command = {
  name: "recover",
  summary: "go on with one node after most have lost their disks",
  async run(args, io) {
    const options = {
      config: { type: "string" },
      yes: { type: "boolean" },
      json: { type: "boolean" },
    } as const;
    const { help: wantsHelp, values } = parseCommandLine("recover", args, options);
    if (wantsHelp) {
      io.stdout.write(help);
      return 0;
    }
    if (typeof values.config !== "string") throw usageError("--config FILE is missing", "recover");
    const node = readNodeConfig(values.config);
    const isRecovered = values.yes === true;
    const log = await (isRecovered ? recoverCluster(node) : surveyNode(node));
    if (values.json === true)
      io.stdout.write(
        `${JSON.stringify({ cluster: node.cluster, node: node.id, ...log, recovered: isRecovered })}\n`,
      );
    else
      io.stdout.write(
        `${describeLog(node.id, log)}\n${isRecovered ? recovered(node.cluster) : remedy(node.id, node.cluster)}\n`,
      );
    return 0;
  },
};

function describeLog(id: number, { lastIndex, lastTerm, commitIndex }: SurvivingLog): string {
  const known =
    commitIndex < lastIndex
      ? `, and knows of those up to ${commitIndex} that they were committed`
      : "";
  const lost =
    commitIndex > lastIndex ? `; those up to ${commitIndex} were committed, and are lost` : "";
  return `Node ${id} has the state of all entries up to ${lastIndex}, which is of term ${lastTerm}${known}${lost}.`;
}

const remedy = (id: number, cluster: string): string =>
  `Nothing was changed. With --yes node ${id} becomes the only member of cluster ${cluster}, and all of that counts.`;

const recovered = (cluster: string): string =>
  `It is the only member of cluster ${cluster} now. Start it, have others join it with empty directories and new ids, and start programs again that had sessions open.`;
