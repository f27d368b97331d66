import type { NodeEvent } from "@octopii/core";

/** Returns the coverage mark that a node reaches with `event`, if any. */
export function getEventMark(event: NodeEvent): string | null {
  switch (event.type) {
    case "restore":
      return (event.terms[0]?.firstIndex ?? 0) > 0 ? "starts from a snapshot" : null;
    case "role":
      return event.role === "leader" ? "leaders" : null;
    case "truncate":
      return "truncations";
    case "snapshot":
      return `snapshots ${event.phase}`;
    case "compact":
      return "compactions";
    case "transfer":
      return `transfers ${event.phase}`;
    case "autoLeave":
      return "joint configurations left";
    case "changeRejected":
      return `changes rejected: ${event.rejection}`;
    case "changeConfirmed":
      return "changes confirmed";
    case "changeIgnored":
      return "changes ignored";
    case "campaignSkipped":
      return `campaigns skipped: ${event.obstacle}`;
    case "inLease":
      return "votes ignored in lease";
    case "entriesLost":
      return "lost entries detected";
    case "recovered":
      return "recovered from data loss";
    case "quorumLost":
      return "quorums lost";
    default:
      return null;
  }
}
