import { createHash } from "node:crypto";
import { transferWindowBytes } from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { LaneError } from "../errors.js";
import { digestBytes } from "../protocol/frame-format.js";
import { computeDigest, encodeCount, type Offer } from "../protocol/frames.js";
import type { IncomingProtocol, Span } from "../protocol/incoming-protocol.js";
import type { FrameStream } from "../stream/frame-stream.js";
import type { OnProgress } from "../transfer.js";
import { createTooLargeError } from "./receive-rules.js";
import type { Target } from "./target.js";

/** The parts of an incoming transfer that {@link receiveContent} uses. */
export interface ContentContext {
  readonly peer: PeerIdentity;
  readonly stream: Stream;
  readonly frames: FrameStream;
  readonly protocol: IncomingProtocol;
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  readonly abort: (reason: unknown) => void;
}

/** Receives all chunks and returns the digest of the content. */
export async function receiveContent(
  context: ContentContext,
  offer: Offer,
  target: Target,
  maxBytes: number,
  onProgress: OnProgress,
): Promise<Uint8Array> {
  const { stream, frames, protocol, signal, abort } = context;
  const hash = createHash("sha256");
  // The sender paces itself by this side's `receipt` frames, which report the bytes read. The
  // stream's flow control window can therefore be wider than usual.
  stream.widenWindow?.(transferWindowBytes);
  await frames.write([protocol.accept(target.basis?.size ?? 0)]);
  let writing = Promise.resolve();
  for (;;) {
    // A write may close the basis file, so reads of it must not overlap with one.
    if (target.basis !== null) await writing;
    await sendHaves(context, target);
    const frame = protocol.handleFrame(await nextFrame(context));
    if (frame.type === "end") break;
    const transferredBytes = protocol.received;
    if (offer.size === null && transferredBytes > maxBytes)
      throw createTooLargeError(offer, maxBytes);
    const isCopy = frame.type === "copy";
    const data = isCopy ? await readBasis(target, frame) : frame.data;
    hash.update(data);
    await writing;
    signal.throwIfAborted();
    // The next chunk is received and hashed while this one is written.
    writing = target.write(data, isCopy).then(() => {
      signal.throwIfAborted();
      frames.tryWrite(encodeCount("ack", transferredBytes));
      onProgress({ transferredBytes, totalBytes: offer.size });
    });
    writing.catch(abort);
  }
  await writing;
  if ((await frames.next()) !== null)
    throw new LaneError("OCTOPII_LANE_PROTOCOL", "Unexpected frame after the end frame.");
  return hash.digest();
}

/**
 * Sends the digests of basis chunks a little ahead of the sender, so that frames keep flowing in
 * both directions however large the basis is.
 */
async function sendHaves(context: ContentContext, target: Target): Promise<void> {
  const { frames, protocol, signal } = context;
  for (let span = protocol.nextHave(); span !== null; span = protocol.nextHave()) {
    const data = await readBasis(target, span).catch(() => null);
    // An all-zero digest matches no chunk, so the sender resends an unreadable one.
    const digest = data === null ? new Uint8Array(digestBytes) : computeDigest(data);
    signal.throwIfAborted();
    await frames.write([protocol.have(digest)]);
  }
}

async function nextFrame({ frames, peer }: ContentContext): Promise<Uint8Array> {
  const frame = await frames.next();
  if (frame !== null) return frame;
  throw new LaneError(
    "OCTOPII_LANE_PROTOCOL",
    `${peer.name} ended the stream before the transfer completed.`,
  );
}

function readBasis({ basis }: Target, { offset, length }: Span): Promise<Uint8Array> {
  if (basis === null) throw new Error("Cannot copy a chunk without a basis file.");
  return basis.read(offset, length);
}
