import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { runChange } from "../client/requests.ts";
import { integerParser } from "../command/argument-parsers.ts";
import { toActionWith } from "../command/command.ts";
import { printResult } from "../terminal/output.ts";

const help = `
The skipped command never takes effect on any node, including nodes that restart
or join later. If you can fix the state machine so that it applies the entry, do
that instead and lose nothing. The cluster does not skip an entry that any
reachable node has applied.

A state machine that cannot roll back to its last snapshot resumes only after
its node restarts. The output says when this is needed.

Example:
  octopii skip 1729

Exit codes: 0 success; 1 request rejected, no quorum, or unknown outcome; 2
invalid input.`;

/** Skipping rebuilds the state from the last snapshot, which can take a while. */
const skipTimeoutMs = 60_000;

export function addSkipCommand(program: Command): void {
  addClusterOptions(program.command("skip"), skipTimeoutMs)
    .argument("<index>", 'index of the entry, as shown by "octopii status"', integerParser(1))
    .addHelpText("after", help)
    .action(toActionWith(withCluster, skip));
}

async function skip(call: ClusterCall, index: number): Promise<void> {
  const { client, timeoutMs = skipTimeoutMs } = call;
  await runChange((limits) => client.skipEntry(index, limits), {
    what: `entry ${index} was skipped`,
    check: "octopii status",
    timeoutMs,
  });
  const needsRestart =
    (await fetchLeaderStatus({ ...call, timeoutMs: undefined })).halted?.needsRestart === true;
  const remedy = needsRestart
    ? " Restart all nodes, one at a time, because their state machine cannot roll back."
    : "";
  printResult(call, { skipped: index, needsRestart }, `Entry ${index} was skipped.${remedy}`);
}
