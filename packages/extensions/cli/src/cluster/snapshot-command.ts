import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { parseNodeId } from "../command/argument-parsers.ts";
import { toActionWith } from "../command/command.ts";
import { describeError, usageError } from "../errors.ts";
import { printResult } from "../terminal/output.ts";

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

export function addSnapshotCommand(program: Command): void {
  const collectIds = (text: string, ids: number[] = []): number[] => [...ids, parseNodeId(text)];
  addClusterOptions(program.command("snapshot"), snapshotTimeoutMs)
    .argument("[ids...]", "nodes that take a snapshot (default: all)", collectIds)
    .addHelpText("after", help)
    .action(toActionWith(withCluster, takeSnapshots));
}

/** @returns The exit code. */
async function takeSnapshots(call: ClusterCall, ids: readonly number[]): Promise<number> {
  const { client, timeoutMs, json, io } = call;
  const { members } = await fetchLeaderStatus(call);
  const unknown = ids.find((id) => !members.some((member) => member.id === id));
  if (unknown !== undefined) throw usageError(`Node ${unknown} is not a member of this cluster`);
  const selected = ids.length === 0 ? members : members.filter(({ id }) => ids.includes(id));
  const takeSnapshot = (id: number, address: string): Promise<SnapshotResult> =>
    client.snapshotAt(address, { timeoutMs: timeoutMs ?? snapshotTimeoutMs }).then(
      (index) => ({ id, address, index, error: null }),
      (error: unknown) => ({ id, address, index: null, error: describeError(error) }),
    );
  const snapshots = await Promise.all(
    selected.flatMap(({ id, address }) => (address === null ? [] : takeSnapshot(id, address))),
  );
  if (json) printResult(call, { snapshots });
  else
    for (const { id, address, index, error } of snapshots) {
      const node = `Node ${id} at ${address}`;
      if (error === null) io.stdout.write(`${node} has a snapshot up to entry ${index}.\n`);
      else io.stderr.write(`octopii: ${node} failed to take a snapshot: ${error}\n`);
    }
  return snapshots.every(({ error }) => error === null) ? 0 : 1;
}
