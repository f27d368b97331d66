import type { Logger, NodeId } from "@octopii/interfaces";
import { describeConfiguration } from "../configuration/index.ts";
import { isWellFormed } from "../core/well-formed.ts";
import type { TraceEvent, TraceSink } from "../trace.ts";

const blockedMoveWarnings = {
  address:
    "New data directory has no vote: it does not respond at the member's address; check the address, and that only one process has this node ID",
  quorum:
    "New data directory has no vote: the other voters have no quorum; start them, or mount the member's previous directory",
};

/** Receives the events of the core, and the values from the network that do not reach it. */
export type EventLog = (
  event: TraceEvent | { readonly type: "invalidMessage"; readonly from: NodeId },
) => void;

/** Returns a sink that logs the events relevant to operators and omits routine ones. */
export function createEventLog(logger: Logger): EventLog {
  let lastLoggedTerm = 0;
  let hasWarnedOfMessage = false;
  const warnOfIgnoredVotes = createIgnoredVoteLog(logger);
  // A network that changes the types of fields makes every call time out, with no other sign of the
  // cause. It does so for each message, so the node warns only once.
  const warnOfInvalidMessage = (from: unknown): void => {
    if (hasWarnedOfMessage) return;
    hasWarnedOfMessage = true;
    logger.warn(
      { from },
      "Invalid message dropped: a custom network must pass the sender's ID as a number, and serialize with encodeMessages(), not JSON",
    );
  };
  return (event) => {
    if (event.type === "invalidMessage") return warnOfInvalidMessage(event.from);
    warnOfIgnoredVotes(event);
    if (event.type !== "drop") return logEvent(logger, event);
    const { message, reason } = event;
    const { type, from, term } = message;
    if (reason === "malformed" && !isWellFormed(message)) warnOfInvalidMessage(from);
    if (reason !== "unknownFormat")
      return logger.debug({ message: type, from, reason }, "Message dropped");
    // The leader resends the entry after every heartbeat, so log it once per term.
    if (lastLoggedTerm === term) return;
    lastLoggedTerm = term;
    logger.error({ from }, "Received a membership change in a newer format; upgrade this node");
  };
}

/**
 * A majority on outdated directories elects no leader, and those nodes may not know why.
 * Only a candidate that they vote for notices, so it warns once per peer until there is a leader.
 */
function createIgnoredVoteLog(logger: Logger): TraceSink {
  const warned = new Set<NodeId>();
  return (event) => {
    if ((event.type === "role" || event.type === "leader") && event.leaderId !== 0) warned.clear();
    if (event.type !== "drop" || event.reason !== "otherDirectory") return;
    const { message } = event;
    // A peer that refuses its vote may have a newer configuration, in which it does count.
    if (!("granted" in message && message.granted) || warned.has(message.from)) return;
    warned.add(message.from);
    logger.warn(
      { peer: message.from },
      "Vote ignored: the peer's data directory is not the recorded one; if no leader is elected, start the other voters, or mount the directory that the peer used last, or else force a recovery",
    );
  };
}

function logEvent(logger: Logger, event: TraceEvent): void {
  switch (event.type) {
    case "role":
      return logger.info(
        { role: event.role, term: event.term, leaderId: event.leaderId },
        "Role changed",
      );
    case "leader":
      return logger.info(
        { term: event.term, leaderId: event.leaderId },
        event.leaderId === 0 ? "Leader lost" : "Leader discovered",
      );
    case "quorumLost":
      return logger.warn(
        { term: event.term },
        "Leader stepping down: no contact with a quorum for an election timeout",
      );
    case "stalled":
      return logger.error(
        { term: event.term, part: event.part },
        event.part === "storage"
          ? "Storage stalled: this node cannot lead until a write completes; check the disk"
          : "State machine stalled: this node cannot lead until apply(), snapshot() or restore() ends",
      );
    case "transfer":
      return logger.info(
        { phase: event.phase, target: event.target, term: event.term },
        "Leadership transfer",
      );
    case "configuration":
      return logger.info(
        { index: event.index, configuration: describeConfiguration(event.configuration) },
        "Membership changed",
      );
    case "changeIgnored":
      return logger.warn(
        { index: event.index, reason: event.reason },
        "Ignored an invalid committed membership change",
      );
    case "entriesLost":
      return logger.error(
        {
          leaderId: event.leader,
          acknowledgedIndex: event.acknowledgedIndex,
          lastIndex: event.lastIndex,
        },
        "Acknowledged entries are missing from disk; recovering them from the leader",
      );
    case "logDiverged":
      return logger.error({ leaderId: event.leader, index: event.index }, "Committed log diverged");
    case "recovered":
      return logger.info(
        { leaderId: event.leader, index: event.index },
        "Recovered from data loss",
      );
    case "snapshot":
      return logger.info(
        { phase: event.phase, index: event.snapshot.index, term: event.snapshot.term },
        "Snapshot status changed",
      );
    case "compact":
      return logger.info({ index: event.index }, "Log compacted");
    case "voteMoveBlocked":
      return logger.warn({ peer: event.peer }, blockedMoveWarnings[event.waitsFor]);
    default:
      return;
  }
}
