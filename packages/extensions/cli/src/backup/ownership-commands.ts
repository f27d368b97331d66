import { deleteBackupHistory } from "@octopii/backup";
import type { Command } from "commander";
import { type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { runChange } from "../client/requests.ts";
import { integerParser } from "../command/argument-parsers.ts";
import { toAction, toActionWith } from "../command/command.ts";
import { type Output, printResult } from "../terminal/output.ts";
import { toBackupSource } from "./backup-source.ts";

const claimHelp = `
Use it after a restore, a recovery or a change of the key. The cluster starts a
new history, and its previous owner stops uploading. Nothing is deleted. It waits
for the first snapshot, by default for 10 minutes. With backup.perNode, every
member claims its own destination, and keeps a history that it already owns.

Exit codes: 0 success; 1 failure or unknown outcome; 2 invalid input.`;

const offHelp = `
A cluster that has had a continuous backup raises an alarm while its leader has
none. Restart every node without the backup option, then run this command to
end the alarm. Nothing is deleted.

Exit codes: 0 success; 1 failure or unknown outcome; 2 invalid input.`;

const deleteHelp = `
The current history cannot be deleted. If it is interrupted, run it again.

Example:
  octopii backup delete /mnt/backups 81985529216486

Exit codes: 0 success; 1 failure; 2 invalid input.`;

const claimTimeoutMs = 600_000;

/** Adds `claim`, `off` and `delete` to the command `backup`, whose options they use. */
export function addOwnershipCommands(backup: Command): void {
  backup
    .command("claim")
    .description("Make a running cluster the owner of its backup destination")
    .addHelpText("after", claimHelp)
    .action(toActionWith(withCluster, claim));
  backup
    .command("off")
    .description("Confirm that a running cluster needs no continuous backup")
    .addHelpText("after", offHelp)
    .action(toActionWith(withCluster, turnOff));
  backup
    .command("delete")
    .description("Delete an earlier history, without a cluster")
    .argument("<destination>", "its directory or bucket")
    .argument("<history>", 'a history from "octopii backup list"', integerParser(1))
    .addHelpText("after", deleteHelp)
    .action(toAction(deleteHistory));
}

async function deleteHistory(output: Output, destination: string, history: number): Promise<void> {
  await deleteBackupHistory(toBackupSource(destination), history);
  printResult(output, { deleted: history }, `Deleted history ${history}.`);
}

async function claim(call: ClusterCall): Promise<void> {
  const { client, timeoutMs = claimTimeoutMs } = call;
  const displaced = await runChange((limits) => client.claimBackup(limits), {
    what: "the destination was claimed",
    check: "octopii status",
    timeoutMs,
  });
  const note = displaced
    ? ` History ${displaced.history} of cluster ${displaced.cluster} has ended, and stays until you delete it.`
    : "";
  printResult(call, { displaced }, `This cluster owns its backup destination.${note}`);
}

async function turnOff(call: ClusterCall): Promise<void> {
  const { client, timeoutMs } = call;
  await runChange((limits) => client.turnOffBackup(limits), {
    what: "the backup was turned off",
    check: "octopii status",
    timeoutMs,
  });
  const text = "The continuous backup is off, until a node with the backup option leads.";
  printResult(call, { off: true }, text);
}
