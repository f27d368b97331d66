import { once } from "node:events";
import { getErrorMessage } from "@octopii/common";
import type { Client } from "@octopii/core";
import { createDashboardHandler, type MemberReport } from "@octopii/http";
import type { AdminClient } from "@octopii/store/admin";
import type { Command } from "commander";
import { isTimeoutOrUnavailable } from "../client/is-timeout-or-unavailable.ts";
import { parseHttpAddress } from "../command/argument-parsers.ts";
import { type Invocation, toAction } from "../command/command.ts";
import { runUntilInterrupted } from "../command/interruption.ts";
import {
  addClientOptions,
  connect,
  connectAdminClient,
  loadClientConfig,
} from "../config/client-config.ts";
import { isOtherMachine } from "../data/calls.ts";
import { oneLine } from "../errors.ts";
import { pollNodes } from "../status/status-command.ts";
import { serveDataDashboard } from "./serve-data-dashboard.ts";

const help = `
It shows the cluster of any state machine. For a store, it also shows tables,
jobs, timers, cron, locks, and the rate, errors and latency of each handler.
Changes need a certificate with the admin role.

It listens only on loopback. Anyone on this machine who has the printed URL can
act with your certificate until you press Ctrl-C.

Examples:
  octopii dashboard
  octopii dashboard --config client.json --http 7800`;

/** The timeout of one status request. A member is shown as down after two failed attempts. */
const statusTimeoutMs = 1_000;

export function addDashboardCommand(program: Command): void {
  addClientOptions(program.command("dashboard"))
    .option(
      "--http <address>",
      "PORT or HOST:PORT on loopback (default: 7700, or a free port)",
      parseHttpAddress,
    )
    .addHelpText("after", help)
    .action(toAction(serve));
}

async function serve({ command, io }: Invocation, { http }: { http?: string }): Promise<void> {
  const config = await loadClientConfig(command);
  await using resources = new AsyncDisposableStack();
  const client = resources.use(await connect(config));
  const admin = resources.adopt(await connectAdminClient(config), (one) => one.close());
  const cluster = createDashboardHandler(createPoll(client, config.addresses));
  await runUntilInterrupted(async (signal) => {
    const server = await serveDataDashboard(admin, cluster, http);
    resources.defer(() => server.close());
    io.stdout.write(`The dashboard is at ${server.url}\n`);
    io.stderr.write(`${await describeAccess(admin, signal)} Ctrl-C stops the dashboard.\n`);
    if (!signal.aborted) await once(signal, "abort");
  });
}

/**
 * Returns a sentence that says whether the dashboard can change data. If the cluster is down, it
 * says so instead of throwing, because the dashboard helps to diagnose an outage.
 */
async function describeAccess(admin: AdminClient, signal: AbortSignal): Promise<string> {
  try {
    return (await admin.mayEdit({ signal }))
      ? "This certificate is an admin's, so the pages can change data."
      : "The pages are read-only, because this certificate is not an admin's.";
  } catch (error) {
    if (isOtherMachine(error))
      return "It shows only the cluster, because the data pages need a store.";
    if (!isTimeoutOrUnavailable(error)) throw error;
    return `The cluster does not respond: ${oneLine(getErrorMessage(error))}`;
  }
}

/**
 * Returns a function that queries the status of all members. It remembers the node ID at each
 * address, so that members stay listed when no node is up to report the membership.
 */
function createPoll(client: Client, addresses: readonly string[]): () => Promise<MemberReport[]> {
  const ids = new Map<string | null, number>();
  return async () => {
    const reports = new Map<number, MemberReport>();
    for (const row of await pollNodes(client, addresses, statusTimeoutMs)) {
      const id = row.id ?? ids.get(row.address);
      if (id === undefined || reports.get(id)?.status) continue;
      ids.set(row.address, id);
      reports.set(id, { id, address: row.address, status: row.status });
    }
    return [...reports.values()].sort((a, b) => a.id - b.id);
  };
}
