import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { runChange } from "../client/requests.ts";
import { toActionWith } from "../command/command.ts";
import { printResult } from "../terminal/output.ts";

const help = `
Use it when "octopii status" shows the alarm timeAhead. Correct the clocks of
the nodes first. Timers set to a date wait for that date. Other timers, leases
and idempotency keys keep their remaining time. Times that the application has
stored in its own rows do not change.

Example:
  octopii reset-time

Exit codes: 0 success; 1 request rejected, no quorum, or unknown outcome; 2
invalid input.`;

export function addResetTimeCommand(program: Command): void {
  addClusterOptions(program.command("reset-time"))
    .addHelpText("after", help)
    .action(toActionWith(withCluster, resetTime));
}

async function resetTime(call: ClusterCall): Promise<void> {
  const { client, timeoutMs } = call;
  await runChange((limits) => client.resetTime(limits), {
    what: "the time was reset",
    check: "octopii status",
    timeoutMs,
  });
  printResult(call, { reset: true }, "The store's time was reset.");
}
