import { LaneError, type LaneErrorCode } from "../errors.ts";
import { findEntryNameProblem, findNameProblem } from "../name.ts";
import { toFailureNumber } from "./failure-codes.ts";
import {
  featureBatch,
  featureResume,
  frameKinds,
  hashSha256,
  maxBatchBytes,
  maxChunkBytes,
  maxOutstandingHaves,
} from "./frame-format.ts";
import {
  decodeChunk,
  decodeCount,
  decodeOffer,
  encodeAbort,
  encodeCount,
  encodeHave,
  encodeNeed,
  matchesTotal,
  type Offer,
  sumSizes,
  type Total,
} from "./frames.ts";

/** The position of a chunk in the content. */
export interface Span {
  readonly offset: number;
  readonly length: number;
}

/** A decoded frame from the sender. */
export type SenderFrame =
  /** The next chunk, with a valid checksum. `data` is a view of the frame. */
  | { readonly type: "chunk"; readonly data: Uint8Array }
  /** The next chunk must be copied from the basis: the partial file of an earlier attempt. */
  | ({ readonly type: "copy" } & Span)
  /** The end of the content. {@link IncomingProtocol.verify} checks its digest. */
  | { readonly type: "end" };

/**
 * The receiver's protocol state machine: offer → accept → chunks → end → done. It consumes and
 * produces frames and does no I/O. Invalid input throws {@link LaneError}.
 *
 * A transfer resumes from a basis file, which an interrupted attempt has left. The source may have
 * changed since, or a crash may have damaged that file, so its length alone proves nothing. The
 * receiver therefore sends a `have` frame with the digest of each of its chunks. The sender
 * responds with `copy` if its own chunk matches, and with the chunk otherwise.
 */
export class IncomingProtocol {
  /** The SHA-256 that the content must have, in lowercase hexadecimal. */
  expectedChecksum: string | null = null;
  readonly #peer: string;
  /** Set by {@link offer}, which precedes all other calls. */
  #offer!: Offer;
  /** The bytes received with a valid checksum or copied from the basis file. */
  received = 0;
  /** The bytes copied from the basis file. */
  resumed = 0;
  /** The offset up to which the basis file can be reused. */
  #kept = 0;
  /** The offset up to which `have` frames have been sent. */
  #announced = 0;
  #end: Uint8Array = new Uint8Array(0);

  constructor(peer: string) {
    this.#peer = peer;
  }

  /**
   * Handles the first frame.
   * @throws `PROTOCOL`, `NAME_INVALID`
   */
  offer(frame: Uint8Array, isWindows: boolean): Offer {
    if (frame[0] !== frameKinds.offer) throw this.#error("the first frame is not an offer");
    const offer = decodeOffer(frame);
    if (typeof offer === "string") throw this.#error(`malformed offer: ${offer}`);
    const unknown = (offer.features & ~(featureResume | featureBatch)) >>> 0;
    if (unknown !== 0)
      throw this.#error(`the offer requires unsupported features (bits ${unknown})`);
    if (offer.hash !== hashSha256)
      throw this.#error(`the offer uses unsupported hash ${offer.hash}`);
    if (offer.chunkBytes < 1 || offer.chunkBytes > maxChunkBytes) {
      throw this.#error(`invalid chunk size ${offer.chunkBytes}`);
    }
    const { entries = [] } = offer;
    if (offer.entries !== undefined && sumSizes(entries) !== offer.size)
      throw this.#error("the size differs from that of the entries");
    // A batch of several entries is held in memory. A single file is streamed to disk instead.
    if (entries.length > 1 && sumSizes(entries) > maxBatchBytes)
      throw this.#error("the batch is too large");
    // The entry with the empty path is the transferred directory itself.
    const names = entries.flatMap(({ path }) => (path === "" ? [] : path.split("/")));
    const problems = [...new Set(names)].map((name) => findEntryNameProblem(name, isWindows));
    for (const problem of [findNameProblem(offer.name, isWindows), ...problems]) {
      if (problem !== null)
        throw this.#error(`invalid name: ${problem}`, "OCTOPII_LANE_NAME_INVALID");
    }
    this.#offer = offer;
    return offer;
  }

  /** Builds the `need` frame of a batch. Its content then consists of the needed files. */
  need(needed: readonly boolean[]): Uint8Array {
    const offer = this.#offer;
    this.#offer = { ...offer, size: sumSizes(offer.entries?.filter((_, at) => needed[at]) ?? []) };
    return encodeNeed(needed);
  }

  /**
   * Builds the `accept` frame.
   * @param keptBytes - The size of the basis file. Only complete chunks of it are reused.
   */
  accept(keptBytes: number): Uint8Array {
    const { features, size, chunkBytes } = this.#offer;
    if ((features & featureResume) !== 0 && size !== null)
      this.#kept = keptBytes >= size ? size : keptBytes - (keptBytes % chunkBytes);
    return encodeCount("accept", this.#kept);
  }

  /**
   * Returns the chunk whose digest should be sent next, or null if none is left or too many `have`
   * frames are outstanding.
   */
  nextHave(): Span | null {
    const isDue =
      this.#announced < this.#kept &&
      this.#announced - this.received < maxOutstandingHaves * this.#offer.chunkBytes;
    return isDue ? this.#keptAt(this.#announced) : null;
  }

  /** Builds the `have` frame for the chunk that {@link nextHave} returned. */
  have(digest: Uint8Array): Uint8Array {
    this.#announced += this.#keptAt(this.#announced).length;
    return encodeHave(digest);
  }

  /**
   * Handles a frame after the offer, up to the `end` frame.
   * @throws `CORRUPT`, `PROTOCOL`
   */
  handleFrame(frame: Uint8Array): SenderFrame {
    const offer = this.#offer;
    if (frame[0] === frameKinds.end) {
      this.#end = frame;
      return { type: "end" };
    }
    if (frame[0] === frameKinds.copy) return this.#copy(frame);
    if (frame[0] !== frameKinds.chunk)
      throw this.#error(`unexpected frame (kind ${frame[0] ?? "missing"})`);
    const chunk = decodeChunk(frame);
    if (chunk === null)
      throw this.#error(
        `checksum mismatch in the chunk at offset ${this.received}`,
        "OCTOPII_LANE_CORRUPT",
      );
    if (typeof chunk === "string") throw this.#error(chunk);
    if (chunk.offset !== this.received) {
      throw this.#error(
        `expected a chunk at offset ${this.received}, but got offset ${chunk.offset}`,
      );
    }
    const { data } = chunk;
    if (data.length > offer.chunkBytes) throw this.#error("a chunk exceeds the offered chunk size");
    if (offer.size !== null && data.length > offer.size - this.received)
      throw this.#error("the content exceeds the offered size");
    this.received += data.length;
    return { type: "chunk", data };
  }

  /**
   * Verifies the received size and digest against the offer and the `end` frame.
   * @throws `CORRUPT`, `PROTOCOL`
   */
  verify(digest: Uint8Array): Total {
    const size = this.#offer.size ?? this.received;
    if (this.received !== size)
      throw this.#error(`expected ${size} bytes, but received ${this.received}`);
    const total: Total = { size, digest };
    const matches = matchesTotal(this.#end, total);
    if (matches === null) throw this.#error("malformed end frame");
    if (!matches) throw this.#error("content checksum mismatch", "OCTOPII_LANE_CORRUPT");
    const expected = this.expectedChecksum;
    if (expected !== null && expected !== digest.toHex())
      throw this.#error(
        `the file has the checksum ${digest.toHex()}, not the requested ${expected}`,
        "OCTOPII_LANE_CORRUPT",
      );
    return total;
  }

  #copy(frame: Uint8Array): SenderFrame {
    if (this.received >= this.#announced || decodeCount(frame) !== this.received) {
      throw this.#error("a copy frame is out of order or has no matching have frame");
    }
    const span = this.#keptAt(this.received);
    this.received += span.length;
    this.resumed += span.length;
    return { type: "copy", ...span };
  }

  #keptAt(offset: number): Span {
    return { offset, length: Math.min(this.#offer.chunkBytes, this.#kept - offset) };
  }

  #error(reason: string, code: LaneErrorCode = "OCTOPII_LANE_PROTOCOL"): LaneError {
    return new LaneError(code, `Transfer from ${this.#peer} failed: ${reason}.`, {
      details: { reason },
    });
  }
}

/**
 * Builds the `abort` frame for an error. Anything but a {@link LaneError} is reported as a
 * cancellation, without its text.
 */
export function createAbortFrame(error: unknown): Uint8Array {
  const { message, outcome, details } =
    error instanceof LaneError
      ? error
      : { message: "the receiver cancelled it.", outcome: "failed" as const, details: {} };
  const { reason } = details as { reason?: unknown };
  return encodeAbort({
    number: toFailureNumber(error),
    outcome,
    reason: typeof reason === "string" ? `${reason}.` : message,
  });
}
