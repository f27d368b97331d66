import { type BackupInfo, verifyBackup } from "@octopii/core";
import { systemClock } from "@octopii/system";
import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../cluster-command.js";
import { type CommandContext, usageError } from "../command.js";
import { Interruption } from "../interruption.js";
import { ProgressLine } from "../lane/progress.js";
import { fetchLeaderStatus } from "../leader-status.js";
import { giveToDirectoryOwner } from "../ownership.js";
import { formatSize } from "../text.js";

const help = `
The backup contains every write that was acknowledged before the command began.
Reads and writes continue while it runs. It needs the admin role.

Examples:
  octopii backup today.backup
  octopii backup - | gzip > today.backup.gz
  octopii backup verify today.backup

Exit codes: 0 success; 1 failure or a corrupt backup; 2 invalid input.`;

const verifyHelp = `
Examples:
  octopii backup verify today.backup

Exit codes: 0 intact; 1 unreadable, truncated or corrupt; 2 invalid input.`;

export function addBackupCommand(program: Command, { io }: CommandContext): void {
  const command = addClusterOptions(program.command("backup"), 10_000)
    .description("Write a backup of a running cluster, or verify one")
    .enablePositionalOptions(false)
    .argument("<file>", "file to create or replace, or - for stdout")
    .addHelpText("after", help);
  command.action((file: string) => withCluster(command, io, (call) => takeBackup(file, call)));
  command
    .command("verify")
    .description("Verify the checksums of a backup, without a cluster")
    .argument("<file>", "the backup")
    .addHelpText("after", verifyHelp)
    .action(async (file: string) => {
      const info = await verifyBackup(file);
      const text = `${file} is an intact ${describeBackup(info)}.`;
      io.stdout.write(`${command.opts().json ? JSON.stringify(info) : text}\n`);
    });
}

async function takeBackup(file: string, call: ClusterCall): Promise<void> {
  const { client, config, timeoutMs, json, io } = call;
  const isStdout = file === "-";
  if (isStdout && io.stdout.isTTY === true)
    throw usageError("A backup is binary, so redirect stdout or name a file");
  await fetchLeaderStatus(client, config, timeoutMs);
  const startedAt = systemClock.wallTime();
  const progress = new ProgressLine(io);
  const interruption = new Interruption("The backup was interrupted.");
  try {
    const info = await client.backup(isStdout ? io.stdout : file, {
      signal: interruption.signal,
      onProgress: (done) => progress.update(isStdout ? "stdout" : file, done),
    });
    progress.clear();
    if (!isStdout) giveToDirectoryOwner(file, startedAt);
    const text = `Wrote a ${describeBackup(info)} to ${isStdout ? "stdout" : file}.`;
    (isStdout ? io.stderr : io.stdout).write(`${json ? JSON.stringify(info) : text}\n`);
  } finally {
    progress.clear();
    interruption.release();
  }
}

/** Describes a backup for use inside a sentence: "backup of cluster NAME from TIME (…)". */
export function describeBackup({ cluster, createdAt, index, bytes }: BackupInfo): string {
  const time = new Date(createdAt).toISOString();
  return `backup of cluster ${cluster} from ${time} (entry ${index}, ${formatSize(bytes)})`;
}
