import type { NodeStatus } from "@octopii/core";

/** One line of the event list. */
export interface ClusterEvent {
  /** In milliseconds since the Unix epoch. Null if the event happened while nothing observed it. */
  readonly time: number | null;
  readonly kind: "election" | "alarm" | "cleared" | "down" | "up";
  readonly text: string;
}

/** One row of the member table. A member that is down keeps its last known figures. */
export interface MemberRow {
  readonly id: number;
  readonly address: string | null;
  readonly role: NodeStatus["role"] | "learner" | "down";
  readonly octopiiVersion: string | null;
  readonly version: number | null;
  readonly release: number | null;
  readonly stateVersion: number | null;
  readonly term: number | null;
  readonly appliedIndex: number | null;
  /** The entries that the leader has committed and the member has not applied, as in the CLI. */
  readonly lag: number | null;
  readonly disk: NodeStatus["disk"] | null;
  /** The newest moment of its own backup. Absent without the option `backup.perNode`. */
  readonly lastBackupAt?: number | null;
  readonly problems: readonly { readonly reason: string; readonly message: string }[];
  /** Whether it has yet to confirm, after a start, that it has every file. */
  readonly isCheckingFiles: boolean;
  /** Why another member cannot reach it. */
  readonly connectionError: string | null;
}

/** One point of the charts. Null leaves a gap. */
export interface Sample {
  readonly time: number;
  readonly entriesPerSecond: number | null;
  readonly commitLatencyMs: number | null;
  readonly lag: Readonly<Record<number, number | null>>;
}

/** The body of `/dashboard.json`. Fields are copied one by one, so that no stored value leaks. */
export interface DashboardState {
  readonly cluster: string;
  /** False once a member has reported another kind of state machine. */
  readonly mayBeStore: boolean;
  readonly leaderId: number | null;
  readonly term: number;
  /** The newest moment that the continuous backup can restore, as the leader reports it. */
  readonly lastBackupAt: number | null;
  readonly members: readonly MemberRow[];
  readonly samples: readonly Sample[];
  readonly events: readonly ClusterEvent[];
}
