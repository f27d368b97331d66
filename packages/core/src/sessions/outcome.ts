import { CoreError } from "../errors.js";
import { haltedError } from "../replica/halt.js";
import type { ApplyResult } from "../replica/replica.js";
import { Rejection } from "../state-machine/state-machine.js";
import { maxResultBytes, maxResults, type SessionRefusal } from "./session-table.js";

/** A command's result for its caller. @throws {Rejection} {@link CoreError} */
export function resultOf(outcome: ApplyResult): Uint8Array {
  if ("result" in outcome) return outcome.result;
  if ("rejection" in outcome) throw new Rejection(outcome.rejection);
  if ("halted" in outcome) throw haltedError(outcome.halted, "unknown");
  throw refusalError(outcome.refused);
}

function refusalError(refusal: SessionRefusal): CoreError {
  switch (refusal) {
    case "expired":
      return new CoreError(
        "OCTOPII_CORE_SESSION_EXPIRED",
        "The cluster does not know this session, or has forgotten it; open another.",
      );
    case "answered":
      // Whoever asks has said before that nobody waits for this answer.
      return new CoreError(
        "OCTOPII_CORE_NOT_REPEATABLE",
        "The command is an old one of its session; its result is kept no more.",
        {
          outcome: "unknown",
        },
      );
    case "crowded": {
      const limits = `${maxResults} results or ${maxResultBytes} bytes of them`;
      return new CoreError(
        "OCTOPII_CORE_SESSION_CROWDED",
        `The session waits for more than ${limits}; send less at once.`,
      );
    }
  }
}
