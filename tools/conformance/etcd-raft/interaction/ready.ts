import {
  describeEntry,
  describeEnvelope,
  describeHardState,
  describeSnapshot,
  roleNames,
} from "./describe.ts";
import type { Envelope } from "./envelope.ts";
import type { Entry, HardState, ReadReady, Role, SnapshotMetadata } from "./raft.ts";

/** Volatile state, as in etcd's `SoftState`. */
export interface SoftState {
  readonly leaderId: number;
  readonly role: Role;
}

/** A node's pending work since the previous Ready, as in etcd's `Ready`. */
export interface Ready {
  /** Null if it did not change. */
  readonly softState: SoftState | null;
  /** Null if it did not change. */
  readonly hardState: HardState | null;
  /** The write must be synced before dependent messages are sent. */
  readonly mustSync: boolean;
  readonly reads: readonly ReadReady[];
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMetadata | null;
  readonly committed: readonly Entry[];
  readonly messages: readonly Envelope[];
}

/** Formats a Ready as etcd does. The text ends with a newline unless the Ready is empty. */
export function describeReady(ready: Ready): string {
  const lines: string[] = [];
  if (ready.softState !== null)
    lines.push(`Lead:${ready.softState.leaderId} State:${roleNames[ready.softState.role]}`);
  if (ready.hardState !== null) lines.push(`HardState ${describeHardState(ready.hardState)}`);
  if (ready.reads.length > 0) lines.push(`ReadStates ${ready.reads.map(describeRead).join(" ")}`);
  if (ready.entries.length > 0) lines.push("Entries:", ...ready.entries.map(describeEntry));
  if (ready.snapshot !== null) lines.push(`Snapshot ${describeSnapshot(ready.snapshot)}`);
  if (ready.committed.length > 0)
    lines.push("CommittedEntries:", ...ready.committed.map(describeEntry));
  if (ready.messages.length > 0)
    lines.push("Messages:", ...ready.messages.map((envelope) => describeEnvelope(envelope)));
  if (lines.length === 0) return "<empty Ready>";
  return [`Ready MustSync=${ready.mustSync}:`, ...lines, ""].join("\n");
}

function describeRead({ id, index }: ReadReady): string {
  return `${id}:${index ?? "rejected"}`;
}
