import type { MemberStatus, NodeStatus } from "@octopii/core";
import { findLeader, findMembership, getAddress, getLag, type NodeRow } from "./status-table.ts";

/** The fields that `--json` copies from a node's status. They are null if they are unknown. */
const copiedFields = [
  "role",
  "term",
  "commitIndex",
  "appliedIndex",
  "version",
  "release",
  "stateVersion",
  "octopiiVersion",
  "clusterVersion",
  "halted",
  "lastBackupAt",
  "disk",
] as const;

type CopiedFields = { readonly [Name in (typeof copiedFields)[number]]: NodeStatus[Name] | null };

/** One node in the `--json` output. Unknown values are null. */
export interface NodeJson
  extends CopiedFields,
    Pick<NodeRow, "id" | "address" | "state" | "pid">,
    Pick<NodeStatus, "isRecovering" | "waitingFor" | "alarms"> {
  /** Whether the node votes, according to the leader or else the most advanced node. */
  readonly membership: MemberStatus["membership"] | null;
  /** The number of entries that the leader has committed and this node has not applied. */
  readonly lag: number | null;
  /** What the node's vote waits for, according to the leader. Absent if it waits for nothing. */
  readonly pendingVote?: PendingVote;
  /** Present while the node is empty, has found no cluster, and has `bootstrap: false`. */
  readonly isBootstrapDisabled?: NodeStatus["isBootstrapDisabled"];
  /** The replicated files, and those that the node lacks. Absent if it knows of none. */
  readonly files?: NodeStatus["files"];
  /** Why the node could not be queried. */
  readonly error: string | null;
  /** The members that this node cannot reach, and why. */
  readonly unreachable: readonly UnreachableMember[];
}

type PendingVote = MemberStatus["pendingVote"];

export function findPendingVote(row: NodeRow, rows: readonly NodeRow[]): PendingVote {
  return findLeader(rows)?.status?.members.find(({ id }) => id === row.id)?.pendingVote;
}

type UnreachableMember = Pick<MemberStatus, "id" | "address" | "connectionError">;

export function findUnreachable({ status }: NodeRow): UnreachableMember[] {
  return (status?.members ?? [])
    .filter(({ connectionError }) => connectionError !== null)
    .map(({ id, address, connectionError }) => ({ id, address, connectionError }));
}

/** The status of a cluster, as `octopii status --json` and `octopii dev --once --json` print it. */
export interface ClusterJson {
  readonly cluster: string;
  readonly leader: number | null;
  readonly nodes: readonly NodeJson[];
}

export function toStatusJson(cluster: string, rows: readonly NodeRow[]): ClusterJson {
  return {
    cluster,
    leader: findLeader(rows)?.id ?? null,
    nodes: rows.map((row) => ({
      id: row.id,
      address: getAddress(row),
      state: row.state,
      pid: row.pid,
      ...copyFields(row),
      membership: findMembership(row, rows),
      lag: getLag(row, rows),
      isRecovering: row.status?.isRecovering ?? false,
      pendingVote: findPendingVote(row, rows),
      waitingFor: row.status?.waitingFor ?? [],
      isBootstrapDisabled: row.status?.isBootstrapDisabled,
      alarms: row.status?.alarms ?? [],
      files: row.status?.files,
      error: row.error ?? null,
      unreachable: findUnreachable(row),
    })),
  };
}

function copyFields({ status }: NodeRow): CopiedFields {
  const entries = copiedFields.map((name) => [name, status?.[name] ?? null]);
  return Object.fromEntries(entries);
}
