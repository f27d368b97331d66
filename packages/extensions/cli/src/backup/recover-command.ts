import { type ContinuousBackupOptions, listBackups } from "@octopii/backup";
import { inspectNode, type RecoveryInfo, recoverCluster } from "@octopii/core";
import type { Command } from "commander";
import { toAction } from "../command/command.ts";
import { createNodeConfigOption, readStoppedNodeConfig } from "../config/node-config.ts";
import { showKey } from "../data/json.ts";
import { failedError } from "../errors.ts";
import type { Output } from "../terminal/output.ts";

const help = `
Use this command only when a majority of the voters have permanently lost their
data. Run it without --yes on every surviving node, and choose the node with the
highest last term. Among equals, choose the one with the highest last index.
The command stops if a continuous backup may have more than the node.

A corrupt or quarantined log is repaired: the node keeps its entries up to the
first gap that its snapshot does not cover.

Entries stored only on the lost disks are gone. Never start another member of
the old cluster with its old directory: a majority of them would form a second
cluster.

Examples:
  octopii recover --config node-2.json          show how much the node has
  octopii recover --config node-2.json --yes    make it the only member

Exit codes: 0 success; 1 failure; 2 invalid input.`;

interface RecoverOptions {
  readonly config?: string;
  readonly yes?: true;
  readonly ignoreBackup?: true;
}

export function addRecoverCommand(program: Command): void {
  program
    .command("recover")
    .addOption(createNodeConfigOption("a stopped survivor (default: the OCTOPII_* variables)"))
    .option("--yes", "perform the recovery (default: only inspect the node's data)")
    .option("--ignore-backup", "do not compare the node with its continuous backup")
    .option("--json", "print the result as JSON")
    .addHelpText("after", help)
    .action(toAction(recover));
}

async function recover(
  { io, json }: Output,
  { config, yes, ignoreBackup }: RecoverOptions,
): Promise<void> {
  const node = readStoppedNodeConfig(config);
  const { cluster, discovery } = node;
  const backup = node.backup as ContinuousBackupOptions | undefined;
  const found = backup && !ignoreBackup ? await inspectNode(node) : undefined;
  const problem = backup && found && (await compareWithBackup(found, backup));
  const recovered = yes === true && !problem;
  const info = await (recovered ? recoverCluster(node) : (found ?? inspectNode(node)));
  const { nodeId: id, ...log } = info;
  const rejoin =
    discovery === undefined
      ? "To add nodes, list it and all of them in members, on this node and on each new one. Start it, and have them join with empty directories and new IDs"
      : "Stop every other replica, even if it was just replaced, and empty its directory. Then start all replicas";
  const claim = backup
    ? ' It uploads no backup, and raises an alarm, until you run "octopii backup claim".'
    : "";
  const nextSteps = recovered
    ? `It is now the only member of cluster ${cluster}. ${rejoin}.${claim}\n`
    : `Nothing was changed. With --yes, node ${id} becomes the only member of cluster ${cluster} and all these entries count as committed. ${found ? "The continuous backup has nothing more" : "No backup was compared"}.\n`;
  const oldState = log.stateBackups
    ? `A recovery rebuilds the state, and keeps its old files in ${log.stateBackups.join(" and ")}. They may hold lost writes.\n`
    : "";
  io.stdout.write(
    json
      ? `${JSON.stringify({ cluster, node: id, ...log, recovered })}\n`
      : `${describeLog(info)}\n${describeSalvage(info)}${describeMissingFiles(info)}${oldState}${problem ? "" : nextSteps}`,
  );
  if (!problem) return;
  throw failedError(
    `${problem} Nothing was changed. To recover this node anyway, without what only the backup has, pass --ignore-backup.`,
  );
}

/** Returns why the backup may have writes that the node lacks, or null if it has none. */
async function compareWithBackup(
  { clusterId, lastIndex, commitIndex, missingFiles }: RecoveryInfo,
  { destination, perNode }: ContinuousBackupOptions,
): Promise<string | null> {
  const current = await listBackups({ destination }).then(
    (all) => all.at(-1),
    (error: Error) => error,
  );
  if (current instanceof Error) return current.message;
  const end = current?.ranges.at(-1)?.to;
  if (end === undefined)
    return "The destination has no continuous backup. Check its name, and that it is mounted.";
  if (current?.clusterId !== clusterId)
    return 'The continuous backup has lost its head, or belongs to another cluster, which may have replaced this one. Look at it with "octopii backup list".';
  const remedy = 'Use another survivor, or run "octopii restore" with an empty directory.';
  // Entries that are not known to be committed may differ from those that the backup has.
  if (end.index > Math.min(lastIndex, commitIndex))
    return `The continuous backup ${end.index > lastIndex ? "has" : "may have"} more than this node: it reaches entry ${end.index}, from ${new Date(end.time).toISOString()}. ${remedy}`;
  // A node's own backup has only what that node had. The lost members may have been further ahead.
  if (perNode)
    return `With backup.perNode, another member's backup may have more than this node, whose own reaches revision ${end.revision}. Run "octopii backup list" on each backup disk that has survived. If one reaches further, restore it instead.`;
  if (missingFiles === undefined) return null;
  return `The continuous backup may have the files that this node lacks. ${remedy} The folder "blobs" of a restored directory can be copied too.`;
}

function describeSalvage({ lastIndex, salvage }: RecoveryInfo): string {
  if (salvage === undefined) return "";
  const { source, lastWrittenIndex, otherLosses } = salvage;
  const entries =
    lastWrittenIndex > lastIndex ? [`entries ${lastIndex + 1} to ${lastWrittenIndex}`] : [];
  const losses = [...entries, ...otherLosses].map((loss) => `lost: ${loss}\n`);
  return `The entries are salvaged from ${source}.\n${losses.join("")}`;
}

function describeMissingFiles({ missingFiles }: RecoveryInfo): string {
  if (missingFiles === undefined) return "";
  const lines = missingFiles.map((name) => `missing: ${showKey(name)}\n`);
  return `${lines.join("")}This node lacks these files. Before you empty another member's directory, copy the contents of its folder "blobs" into this node's, and keep existing files. Put or delete any file that is still missing, or no voter can be added.\n`;
}

function describeLog({ nodeId, lastIndex, lastTerm, commitIndex }: RecoveryInfo): string {
  const known =
    commitIndex < lastIndex ? `; entries up to ${commitIndex} are known to be committed` : "";
  const lost =
    commitIndex > lastIndex
      ? `; later entries up to ${commitIndex} were committed but are lost`
      : "";
  return `Node ${nodeId} has all entries up to index ${lastIndex} (term ${lastTerm})${known}${lost}.`;
}
