import { checkDecision, rule } from "@octopii/common";
import type { Logger, PeerIdentity } from "@octopii/interfaces";

const aRefusal = rule("a string or null", (value) => value === null || typeof value === "string");

/** Calls `findRefusal`. If it throws or its result is invalid, the peer is refused. */
export function callFindRefusal(
  findRefusal: (peer: PeerIdentity) => string | null,
  peer: PeerIdentity,
  logger: Logger,
): string | null {
  try {
    return checkDecision("findRefusal()", findRefusal(peer), aRefusal);
  } catch (error) {
    logger.error({ error, peer: peer.name }, "findRefusal() failed; peer refused");
    return "findRefusal() failed; see the log of the refusing node";
  }
}
