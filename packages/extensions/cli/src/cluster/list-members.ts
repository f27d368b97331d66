import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "@octopii/core";
import type { ClusterCall } from "../client/cluster-command.ts";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { defaultTimeoutMs } from "../client/requests.ts";
import { renderColumns } from "../data/row-table.ts";
import { CliError } from "../errors.ts";
import { findConfirmedLeader, getMemberState } from "../status/cluster-health.ts";
import { pollNodes, responseTimeoutMs } from "../status/status-command.ts";
import { findNewestStatus, type NodeRow } from "../status/status-table.ts";
import { printResult } from "../terminal/output.ts";

const pollIntervalMs = 200;

/**
 * Prints the members. A node that has just started, or is cut off, may list an old configuration,
 * so this function waits until the timeout for a leader that a majority follows.
 * @throws `OCTOPII_CLI_UNAVAILABLE` if there is no such leader, after printing the newest list.
 */
export async function listMembers(call: ClusterCall): Promise<void> {
  const { client, config, timeoutMs = defaultTimeoutMs } = call;
  const deadline = performance.now() + timeoutMs;
  // Unlike a poll, this call throws the cause if no node responds.
  const first = await fetchLeaderStatus(call);
  const poll = () => pollNodes(client, config.addresses, Math.min(responseTimeoutMs, timeoutMs));
  let rows = await poll();
  while (findConfirmedLeader(rows) === undefined && performance.now() < deadline) {
    await sleep(pollIntervalMs);
    rows = await poll();
  }
  const leader = findConfirmedLeader(rows);
  const view = leader ?? findNewestStatus(rows) ?? first;
  const list = createList(view, leader !== undefined, rows);
  printResult(call, list, renderList(list).trimEnd());
  if (leader !== undefined) return;
  throw new CliError(
    "OCTOPII_CLI_UNAVAILABLE",
    `No leader confirmed this list within ${timeoutMs / 1_000} s. It comes from node ${view.id}, and may be out of date. This command must reach the leader and a majority of the voters. Run "octopii status" for the cause.`,
  );
}

function createList(view: NodeStatus, isConfirmed: boolean, rows: readonly NodeRow[]) {
  const members = view.members.map((member) => {
    const { matchIndex } = member;
    const state = getMemberState(member, view, rows);
    const isLagKnown = isConfirmed && state === "up" && matchIndex !== null;
    return { ...member, state, lag: isLagKnown ? view.lastIndex - matchIndex : null };
  });
  return { cluster: view.cluster, leader: isConfirmed ? view.id : null, isConfirmed, members };
}

function renderList({ leader, members }: ReturnType<typeof createList>): string {
  const rows = members.map(({ id, membership, lag, address, state }) => [
    String(id),
    id === leader ? "leader" : membership,
    String(lag ?? "-"),
    address ?? "-",
    state,
  ]);
  return renderColumns([["node", "role", "lag", "address", "state"], ...rows], [0, 2]);
}
