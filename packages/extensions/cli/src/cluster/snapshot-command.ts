import type { Client, NodeStatus } from "@octopii/core";
import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.js";
import { fetchLeaderStatus } from "../client/leader-status.js";
import { parseNodeId } from "../command/argument-parsers.js";
import { type CommandContext, usageError } from "../command/command.js";
import { describeError } from "../errors.js";

const help = `
Nodes take snapshots automatically as their logs grow. Use this command before
an upgrade. Reads and writes continue while it runs.

Examples:
  octopii snapshot
  octopii snapshot 2 --json

Exit codes: 0 success; 1 at least one node failed; 2 invalid input.`;

/** The state may be large, and the node writes it while serving requests. */
const snapshotTimeoutMs = 60_000;

interface SnapshotResult {
  readonly id: number;
  readonly address: string;
  /** The last index included in the snapshot, or null if the snapshot failed. */
  readonly index: number | null;
  readonly error: string | null;
}

export function addSnapshotCommand(program: Command, context: CommandContext): void {
  const collectIds = (text: string, ids: number[] = []): number[] => [...ids, parseNodeId(text)];
  const command = addClusterOptions(program.command("snapshot"), snapshotTimeoutMs)
    .description("Take snapshots now and compact the logs")
    .argument("[ids...]", "nodes that take a snapshot (default: all)", collectIds)
    .addHelpText("after", help);
  command.action(async (ids: number[]) => {
    context.exitCode = await withCluster(command, context.io, (call) => takeSnapshots(ids, call));
  });
}

/** @returns The exit code. */
async function takeSnapshots(ids: readonly number[], call: ClusterCall): Promise<number> {
  const { client, config, timeoutMs, json, io } = call;
  const nodes = selectNodes(await fetchLeaderStatus(client, config, timeoutMs), ids);
  const results = await Promise.all(
    nodes.map(({ id, address }) =>
      takeSnapshot(client, id, address, timeoutMs ?? snapshotTimeoutMs),
    ),
  );
  if (json) io.stdout.write(`${JSON.stringify({ snapshots: results })}\n`);
  else for (const result of results) printResult(result, call);
  return results.every(({ error }) => error === null) ? 0 : 1;
}

function selectNodes(
  { members }: NodeStatus,
  ids: readonly number[],
): readonly { readonly id: number; readonly address: string }[] {
  for (const id of ids) {
    if (!members.some((member) => member.id === id))
      throw usageError(`Node ${id} is not a member of this cluster`);
  }
  const selected = ids.length === 0 ? members : members.filter(({ id }) => ids.includes(id));
  return selected.flatMap(({ id, address }) => (address === null ? [] : [{ id, address }]));
}

async function takeSnapshot(
  client: Client,
  id: number,
  address: string,
  timeoutMs: number,
): Promise<SnapshotResult> {
  try {
    return { id, address, index: await client.snapshotAt(address, { timeoutMs }), error: null };
  } catch (error) {
    return { id, address, index: null, error: describeError(error) };
  }
}

function printResult({ id, address, index, error }: SnapshotResult, { io }: ClusterCall): void {
  if (error === null)
    io.stdout.write(`Node ${id} at ${address} has a snapshot up to entry ${index}.\n`);
  else io.stderr.write(`octopii: Node ${id} at ${address} failed to take a snapshot: ${error}\n`);
}
