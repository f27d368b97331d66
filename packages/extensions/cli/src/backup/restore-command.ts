import { restoreBackup } from "@octopii/core";
import { beginRestore } from "@octopii/core/internal";
import type { Command } from "commander";
import { toAction } from "../command/command.ts";
import { createNodeConfigOption, readStoppedNodeConfig } from "../config/node-config.ts";
import { type Output, printResult } from "../terminal/output.ts";
import { describeAge, describeBackup, getNewestTime, warnOfLostFiles } from "./backup-command.ts";
import {
  addMomentOptions,
  hasMoment,
  type MomentOptions,
  withBackupFile,
} from "./backup-source.ts";

const help = `
Run this command for every initial member of the new cluster, with the same
backup and an empty data directory, then start the nodes. Their names, IDs and
addresses may differ from the old ones. The new cluster rejects the old nodes.
The whole backup is verified before any data is written. After a failure, the
node refuses to start until a restore succeeds. A store that runs as a single
node needs only OCTOPII_DIRECTORY.

Examples:
  octopii restore today.backup --config node-1.json
  octopii restore /mnt/backups --at 2030-01-31T12:00Z --config node-1.json

Exit codes: 0 success; 1 failure or a corrupt backup; 2 invalid input.`;

const revocationWarning =
  'Warning: certificates that were revoked after this backup are valid again. Before you let clients reach the new cluster, list the restored revocations with "octopii certs revoked", and repeat the missing ones with "octopii certs revoke". If you do not know which are missing, move to a new CA.\n';

export function addRestoreCommand(program: Command): void {
  addMomentOptions(program.command("restore"))
    .argument("<backup>", "a file, or the directory or bucket of a continuous backup")
    .addOption(createNodeConfigOption("the new node (default: the OCTOPII_* variables)"))
    .option("--json", "print the result as JSON")
    .addHelpText("after", help)
    .action(toAction(restore));
}

async function restore(
  output: Output,
  file: string,
  options: MomentOptions & { config?: string },
): Promise<void> {
  const { io } = output;
  const node = readStoppedNodeConfig(options.config);
  await beginRestore(node);
  const source = { ...options, location: file, purpose: "restore" } as const;
  const info = await withBackupFile(source, io, async (path, replayed) => ({
    ...replayed,
    ...(await restoreBackup(path, node)),
  }));
  const others =
    info.node === undefined
      ? "Restore the other initial members with the same backup and moment, then start all of them"
      : `Restore the other initial members to the same moment from a copy of this backup of node ${info.node}, then start all of them. Members that restore their own backups reject each other`;
  const next =
    node.members?.length === 1
      ? `Start it as the only node of cluster ${node.cluster}, before you list any other node in members`
      : others;
  const other = info.node === undefined ? "" : " Another member's backup may be newer.";
  const age = hasMoment(options) ? "" : `${describeAge(getNewestTime(info))}${other}\n`;
  const text = `${age}Restored the ${describeBackup(info)} into ${node.directory}. ${next}.`;
  printResult(output, info, text);
  warnOfLostFiles(info, io);
  io.stderr.write(revocationWarning);
}
