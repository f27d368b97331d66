import type { Logger, PeerIdentity, Stream } from "@octopii/interfaces";
import type { LaneError } from "../errors.js";
import { toFailureNumber } from "../protocol/failure-codes.js";
import { createAbortFrame } from "../protocol/incoming-protocol.js";

/** Sends `rejection` to the peer and releases a stream that was never read. */
export function rejectStream(
  stream: Stream,
  peer: PeerIdentity,
  rejection: LaneError,
  logger: Logger,
): void {
  logger.warn({ peer: peer.name, err: rejection }, "Incoming transfer rejected");
  try {
    stream.write(createAbortFrame(rejection));
  } catch (error) {
    logger.debug({ peer: peer.name, err: error }, "Failed to send the rejection to the peer");
  }
  stream.end();
  stream.stop(toFailureNumber(rejection));
}
