import type { MemberStatus, NodeStatus } from "@octopii/core";
import { findLeader, findMembership, getAddress, getLag, type NodeRow } from "./status-table.js";

/** One node in the `--json` output. Unknown values are null. */
export interface NodeJson {
  readonly id: number | null;
  readonly address: string;
  readonly state: NodeRow["state"];
  readonly pid: number | null;
  readonly role: NodeStatus["role"] | null;
  /** Whether the node votes, according to the leader or else the most advanced node. */
  readonly membership: MemberStatus["membership"] | null;
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  /** The number of entries that the leader has committed and this node has not applied. */
  readonly lag: number | null;
  /** The `version` of the node's typed machine or store. */
  readonly version: number | null;
  readonly release: number | null;
  /** The `version` of the state that the node has applied. */
  readonly stateVersion: number | null;
  readonly octopiiVersion: string | null;
  /** The cluster's version, as far as the node has applied the log. */
  readonly clusterVersion: number | null;
  /** The entry at which the node's state machine halted, and why. */
  readonly halted: NodeStatus["halted"];
  /** The node has lost data or changed its directory, and has not regained its vote. */
  readonly isRecovering: boolean;
  /** What the node's vote waits for, according to the leader. Absent if it waits for nothing. */
  readonly pendingVote?: PendingVote;
  /** The initial members that the node is waiting for before the cluster can bootstrap. */
  readonly waitingFor: NodeStatus["waitingFor"];
  /** Present while the node is empty, has found no cluster, and has `bootstrap: false`. */
  readonly isBootstrapDisabled?: NodeStatus["isBootstrapDisabled"];
  /** The conditions on the node that need an operator. */
  readonly alarms: NodeStatus["alarms"];
  /** The newest moment that the continuous backup can restore, in milliseconds since 1970. */
  readonly lastBackupAt: number | null;
  /** The node's disk use, or null if it is unknown. */
  readonly disk: NodeStatus["disk"];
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
      role: row.status?.role ?? null,
      membership: findMembership(row, rows),
      term: row.status?.term ?? null,
      commitIndex: row.status?.commitIndex ?? null,
      appliedIndex: row.status?.appliedIndex ?? null,
      lag: getLag(row, rows),
      version: row.status?.version ?? null,
      release: row.status?.release ?? null,
      stateVersion: row.status?.stateVersion ?? null,
      octopiiVersion: row.status?.octopiiVersion ?? null,
      clusterVersion: row.status?.clusterVersion ?? null,
      halted: row.status?.halted ?? null,
      isRecovering: row.status?.isRecovering ?? false,
      pendingVote: findPendingVote(row, rows),
      waitingFor: row.status?.waitingFor ?? [],
      isBootstrapDisabled: row.status?.isBootstrapDisabled,
      alarms: row.status?.alarms ?? [],
      lastBackupAt: row.status?.lastBackupAt ?? null,
      disk: row.status?.disk ?? null,
      files: row.status?.files,
      error: row.error ?? null,
      unreachable: findUnreachable(row),
    })),
  };
}
