// Users' compilers load these types. They cannot be in monitor.ts, whose declarations import the
// private @octopii/dashboard.
import type { NodeStatus } from "@octopii/core";
import type { NodeId } from "@octopii/interfaces";

/** The result of polling one member. */
export interface MemberReport {
  readonly id: NodeId;
  readonly address: string | null;
  /** Null if the member did not respond. */
  readonly status: NodeStatus | null;
}

/** Polls the members of a cluster. */
export type PollMembers = () => readonly MemberReport[] | Promise<readonly MemberReport[]>;
