import { adoptSecret } from "@octopii/core";
import type { Command } from "commander";
import type { Io } from "../command/command.js";
import { createNodeConfigOption, readStoppedNodeConfig } from "../config/node-config.js";
import { printResult } from "../terminal/output.js";

const help = `
Use this command if the cluster's secret or certificate authority is lost. Stop
all nodes, and configure each with the new one. Run the command once on each
node, and start them. No write is lost.

Do not run it before every start: the node would then accept the directory of
another cluster with the same name.`;

interface AdoptOptions {
  readonly config?: string;
  readonly json?: true;
}

export function addAdoptCommand(certs: Command, io: Io): void {
  certs
    .command("adopt")
    .description("Make a stopped node's data directory accept a new secret or authority")
    .addOption(createNodeConfigOption("the stopped node (default: the OCTOPII_* variables)"))
    .addHelpText("after", help)
    .action((_options, command: Command) => adopt(command.optsWithGlobals(), io));
}

async function adopt({ config, json }: AdoptOptions, io: Io): Promise<void> {
  const node = readStoppedNodeConfig(config);
  await adoptSecret(node);
  const { cluster, directory } = node;
  printResult(
    { io, json },
    { cluster, directory },
    `${directory} now accepts the configured secret or authority. Repeat this on the other nodes, then start all of them.`,
  );
}
