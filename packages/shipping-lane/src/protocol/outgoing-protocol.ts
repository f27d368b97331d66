import type { Outcome } from "@octopii/interfaces";
import { LaneError, type LaneErrorCode } from "../errors.ts";
import { checkMetadata } from "../name.ts";
import { toFailureCode } from "./failure-codes.ts";
import {
  featureBatch,
  featureResume,
  frameKinds,
  hashSha256,
  maxOutstandingHaves,
} from "./frame-format.ts";
import {
  decodeAbort,
  decodeCount,
  decodeHave,
  type Entry,
  encodeChunk,
  encodeCount,
  encodeOffer,
  encodeTotal,
  matchesTotal,
  type Offer,
  sumSizes,
  type Total,
} from "./frames.ts";

/** Describes an outgoing transfer. */
export type OutgoingTransfer = Omit<Offer, "hash" | "features">;

/** A decoded frame from the receiver. */
export type ReceiverFrame =
  | { readonly type: "accepted" }
  /** Which entries of a batch the receiver needs the content of. */
  | { readonly type: "need"; readonly needed: readonly boolean[] }
  /** The digest of a chunk in the receiver's basis file. */
  | { readonly type: "have" }
  /** The number of bytes that the receiver has verified and written. */
  | { readonly type: "ack"; readonly bytes: number }
  /** The number of bytes that the receiver has read from the stream, including frame headers. */
  | { readonly type: "receipt"; readonly bytes: number }
  /** The receiver has verified and published the content. */
  | { readonly type: "done" };

/**
 * The sender's protocol state machine: offer → accept → chunks → end → done. It consumes and
 * produces frames and does no I/O. Invalid input throws {@link LaneError}.
 *
 * `IncomingProtocol` explains how `have` and `copy` frames resume a transfer from a basis file.
 */
export class OutgoingProtocol {
  readonly #peer: string;
  /** The size of the content, which in a batch excludes the files that are not needed. */
  size: number | null;
  #state: "offered" | "accepted" | "ended" | "done" = "offered";
  /** The entries of a batch, until `need` arrives. */
  #entries: readonly Entry[] | undefined;
  /** The bytes of content that have been sent or copied. */
  sent = 0;
  /** The bytes that the receiver has acknowledged as verified and written. */
  acked = 0;
  /** The bytes skipped because the receiver already had them. */
  resumed = 0;
  /** The offset up to which the receiver has chunks from an earlier attempt. */
  #kept = 0;
  /** The receiver's digests of the next chunks. */
  readonly #haves: Uint8Array[] = [];
  #total: Total | null = null;

  constructor(peer: string, size: number | null) {
    this.#peer = peer;
    this.size = size;
  }

  /**
   * The outcome if the transfer failed now. Once `end` is sent, the receiver may have published the
   * content.
   */
  get outcome(): Outcome {
    return this.#state === "ended" ? "unknown" : "failed";
  }

  /** Whether the receiver's basis file covers the next chunk. */
  get isNextKept(): boolean {
    return this.sent < this.#kept;
  }

  /** Whether the next chunk must wait for an `accept` or `have` frame. */
  get mustWait(): boolean {
    return this.#state === "offered" || (this.isNextKept && this.#haves.length === 0);
  }

  /**
   * Builds the `offer` frame.
   * @throws `NAME_INVALID`
   */
  offer(transfer: OutgoingTransfer): Uint8Array {
    checkMetadata(transfer.metadata);
    this.#entries = transfer.entries;
    const features = featureResume | (transfer.entries === undefined ? 0 : featureBatch);
    return encodeOffer({ ...transfer, hash: hashSha256, features });
  }

  /** Builds the next `chunk` frame without copying `data`. */
  chunk(data: Uint8Array): [Uint8Array, Uint8Array] {
    const frame = encodeChunk(this.sent, data);
    this.sent += data.length;
    return frame;
  }

  /**
   * Builds a `copy` frame if the receiver's digest of the next chunk matches, and a `chunk` frame
   * otherwise.
   */
  chunkOrCopy(data: Uint8Array, digest: Uint8Array): Uint8Array[] {
    const theirs = this.#haves.shift();
    if (!digest.every((byte, at) => byte === theirs?.[at])) return this.chunk(data);
    const frame = encodeCount("copy", this.sent);
    this.sent += data.length;
    this.resumed += data.length;
    return [frame];
  }

  /** Builds the `end` frame. */
  end(digest: Uint8Array): Uint8Array {
    this.#total = { size: this.sent, digest };
    this.#state = "ended";
    return encodeTotal("end", this.#total);
  }

  /**
   * Handles a frame from the receiver.
   * @throws the receiver's error for an `abort` frame, or `PROTOCOL` for an unexpected frame.
   */
  handleFrame(frame: Uint8Array): ReceiverFrame {
    const kind = frame[0];
    if (kind === frameKinds.abort) throw this.#decodeAbort(frame);
    const read = kind === frameKinds.receipt ? decodeCount(frame) : null;
    if (read !== null) return { type: "receipt", bytes: read };
    // The receiver of a batch must send `need` before `accept`.
    if (this.#entries !== undefined) return this.#need(frame, this.#entries);
    if (kind === frameKinds.accept && this.#state === "offered") {
      const kept = decodeCount(frame);
      if (kept !== null && kept <= (this.size ?? 0)) {
        this.#kept = kept;
        this.#state = "accepted";
        return { type: "accepted" };
      }
    }
    if (kind === frameKinds.have && this.isNextKept && this.#haves.length < maxOutstandingHaves) {
      const digest = decodeHave(frame);
      if (digest !== null) {
        this.#haves.push(digest);
        return { type: "have" };
      }
    }
    if (kind === frameKinds.ack && this.#state !== "offered") {
      const count = decodeCount(frame);
      if (count !== null && count >= this.acked && count <= this.sent) {
        this.acked = count;
        return { type: "ack", bytes: this.acked };
      }
    }
    if (kind === frameKinds.done && this.#total !== null) return this.#done(frame, this.#total);
    throw this.#error(`sent an unexpected or malformed frame (kind ${kind ?? "missing"}).`);
  }

  #need(frame: Uint8Array, entries: readonly Entry[]): ReceiverFrame {
    if (frame[0] !== frameKinds.need || frame.length !== 1 + entries.length)
      throw this.#error("sent no valid need frame.");
    const needed = Array.from(frame.subarray(1), Boolean);
    this.size = sumSizes(entries.filter((_, at) => needed[at]));
    this.#entries = undefined;
    return { type: "need", needed };
  }

  #done(frame: Uint8Array, total: Total): ReceiverFrame {
    const matches = matchesTotal(frame, total);
    if (matches === null) throw this.#error("sent a malformed done frame.");
    if (!matches)
      throw this.#error(
        "published content whose size or checksum differs from the source.",
        "OCTOPII_LANE_CORRUPT",
      );
    this.#state = "done";
    this.acked = total.size;
    return { type: "done" };
  }

  #decodeAbort(frame: Uint8Array): LaneError {
    const abort = decodeAbort(frame);
    if (abort === null) return this.#error("sent a malformed abort frame.");
    const message = `${this.#peer} rejected the transfer: ${abort.reason}`;
    return new LaneError(toFailureCode(abort.number), message, {
      outcome: abort.outcome,
      details: { reason: abort.reason },
    });
  }

  #error(problem: string, code: LaneErrorCode = "OCTOPII_LANE_PROTOCOL"): LaneError {
    return new LaneError(code, `${this.#peer} ${problem}`, { outcome: this.outcome });
  }
}
