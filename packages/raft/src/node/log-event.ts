import type { Logger } from "@octopii/interfaces";
import { describeConfiguration } from "../configuration/index.js";
import type { TraceEvent, TraceSink } from "../trace.js";

/** Renders what an operator wants to know of a replica; what happens all the time is left out. */
export function createEventLog(logger: Logger): TraceSink {
  let misfitTerm = 0;
  return (event) => {
    // A leader sends again with each heartbeat what this node can never take.
    if (event.type === "drop" && event.reason === "unknownFormat") {
      if (misfitTerm === event.message.term) return;
      misfitTerm = event.message.term;
    }
    logEvent(logger, event);
  };
}

function logEvent(logger: Logger, event: TraceEvent): void {
  switch (event.type) {
    case "role":
      return logger.info(
        { role: event.role, term: event.term, leaderId: event.leaderId },
        "The role changed.",
      );
    case "leader":
      return logger.info(
        { term: event.term, leaderId: event.leaderId },
        event.leaderId === 0 ? "The leader was forgotten." : "A leader was heard of.",
      );
    case "quorumLost":
      return logger.warn(
        { term: event.term },
        "The leader has not heard from a quorum for an election timeout, and steps down.",
      );
    case "stalled":
      return logger.error(
        { term: event.term, part: event.part },
        event.part === "storage"
          ? "Storage has finished no write for too long: this node cannot lead. Look at the disk; it takes part again when writes go on."
          : "The state machine has made no progress for too long: this node cannot lead. It takes part again when apply or restore returns.",
      );
    case "transfer":
      return logger.info(
        { phase: event.phase, target: event.target, term: event.term },
        "Leadership is being handed over.",
      );
    case "configuration":
      return logger.info(
        { index: event.index },
        `The membership is now: ${describeConfiguration(event.configuration)}.`,
      );
    case "changeIgnored":
      return logger.warn(
        { index: event.index, reason: event.reason },
        "A committed change of the membership has no effect.",
      );
    case "entriesLost":
      return logger.error(
        {
          leaderId: event.leader,
          acknowledgedIndex: event.acknowledgedIndex,
          lastIndex: event.lastIndex,
        },
        "Entries that this node has acknowledged are not on its disk any more. It cannot come back under its id: replace it by a new member.",
      );
    case "snapshot":
      return logger.info(
        { phase: event.phase, index: event.snapshot.index, term: event.snapshot.term },
        "A snapshot.",
      );
    case "compact":
      return logger.info({ index: event.index }, "The log was compacted.");
    case "drop":
      if (event.reason === "unknownFormat")
        return logger.error(
          { from: event.message.from },
          "The leader sent a change of the membership in a newer format: update this node.",
        );
      return logger.debug(
        { message: event.message.type, from: event.message.from, reason: event.reason },
        "A message was dropped.",
      );
    default:
      return;
  }
}
