import { LaneError } from "../errors.ts";
import { createStreamError, toFailureCode } from "../protocol/failure-codes.ts";
import { frameKinds } from "../protocol/frame-format.ts";
import { decodeAbort, encodeRequest, prefixBytes } from "../protocol/frames.ts";
import type { FrameStream } from "../stream/frame-stream.ts";

/**
 * Requests the file `name` from `peer`, and returns the frame that should be its offer.
 * @throws {LaneError} the peer's error if it rejects the request.
 */
export async function requestOffer(
  frames: FrameStream,
  peer: string,
  name: string,
): Promise<Uint8Array> {
  frames.tryWrite(encodeRequest(name));
  let frame = await frames.next();
  while (frame?.[0] === frameKinds.receipt) {
    // The peer sends receipts to keep a queued request from timing out. Its congestion window
    // counts only from the offer on, so reporting these bytes would confirm more than was read.
    frames.bytesRead -= prefixBytes + frame.length;
    frame = await frames.next();
  }
  if (frame === null) throw createStreamError(peer, null, "failed");
  const abort = frame[0] === frameKinds.abort ? decodeAbort(frame) : null;
  if (abort === null) return frame;
  const { number, reason } = abort;
  const message = `${peer} rejected the request for '${name}': ${reason}`;
  throw new LaneError(toFailureCode(number), message, { details: { reason } });
}
