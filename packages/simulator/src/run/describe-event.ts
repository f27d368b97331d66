import type { NodeEvent } from "@octopii/core";

/**
 * Summarises a node event for the trace, or returns null to omit it. Not part of the trace hash.
 */
export function describeEvent(event: NodeEvent): string | null {
  switch (event.type) {
    case "restore":
      return `term ${event.hardState.currentTerm}, vote ${event.hardState.votedFor}, log to ${event.lastIndex}`;
    case "leader":
      return event.leaderId === 0 ? "none" : `n${event.leaderId} in term ${event.term}`;
    case "campaign":
      return `${event.ballot} of term ${event.term} after a ${event.kind}`;
    case "vote":
      return `${event.granted ? "yes" : "no"} to n${event.candidate}, ${event.ballot} of term ${event.term}`;
    case "voteCounted":
      return `${event.granted ? "yes" : "no"} from n${event.voter}, ${event.ballot} of term ${event.term}`;
    case "append": {
      const first = event.entries[0];
      const last = event.entries[event.entries.length - 1];
      return first === undefined || last === undefined
        ? null
        : `${first.index} to ${last.index} of term ${last.term}`;
    }
    case "truncate":
      return `from ${event.index}: term ${event.existingTerm} replaced by ${event.newTerm}`;
    case "applied":
      return event.entries.length === 0
        ? null
        : `to ${event.entries[event.entries.length - 1]?.index ?? 0}`;
    case "restored":
      return `state of ${event.snapshot.index}`;
    case "appendRejected":
      return `by n${event.peer} at ${event.index}`;
    case "transfer":
      return `${event.phase} to n${event.target}`;
    case "changeProposed":
      return `at ${event.index}`;
    case "changeRejected":
      return event.rejection;
    case "stalled":
      return event.part;
    case "quorumLost":
      return `in term ${event.term}`;
    case "drop":
      return `${event.message.type} from n${event.message.from}: ${event.reason}`;
    default:
      return null;
  }
}
