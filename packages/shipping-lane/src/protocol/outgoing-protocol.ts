import type { Outcome } from "@octopii/interfaces";
import { LaneError } from "../errors.js";
import { checkName, encodeMetadata } from "../name.js";
import { failureCode } from "./failure-codes.js";
import { featureResume, frameKinds, hashSha256, havesAheadLimit } from "./frame-format.js";
import {
  decodeAbort,
  decodeCount,
  decodeHave,
  encodeChunk,
  encodeCount,
  encodeOffer,
  encodeTotal,
  type Total,
  totalFits,
} from "./frames.js";

/** What a transfer is, from its sender's side. */
export interface Shipment {
  readonly id: Uint8Array;
  readonly name: string;
  readonly size: number;
  readonly chunkBytes: number;
  readonly metadata: Readonly<Record<string, string>>;
}

/** What a receiver's frame means. */
export type Answer =
  | { readonly type: "accepted" }
  /** The digest of a chunk that the receiver has kept. */
  | { readonly type: "have" }
  /** So many bytes have been checked and written at the receiver. */
  | { readonly type: "taken"; readonly bytes: number }
  /** The whole is published, and is what was sent. */
  | { readonly type: "done" };

/**
 * The sender's side of a transfer: offer → accept → chunks → end → done. It knows nothing of streams, files or time: frames go in and come
 * out. Everything throws {@link LaneError}.
 */
export class OutgoingProtocol {
  readonly #peer: string;
  readonly #size: number;
  #state: "offered" | "accepted" | "ended" | "done" = "offered";
  #sent = 0;
  #taken = 0;
  #resumed = 0;
  /** Up to here the receiver has kept chunks of an earlier attempt. */
  #kept = 0;
  /** The digests of those that come next. */
  readonly #haves: Uint8Array[] = [];
  #total: Total | null = null;

  constructor(peer: string, size: number) {
    this.#peer = peer;
    this.#size = size;
  }

  /** What a failure from now on means: once everything has been sent, the receiver may have published it. */
  get outcome(): Outcome {
    return this.#state === "ended" ? "unknown" : "failed";
  }

  /** Bytes that the receiver has checked and written, as it says. */
  get taken(): number {
    return this.#taken;
  }

  /** Bytes that did not have to be sent. */
  get resumed(): number {
    return this.#resumed;
  }

  /** Whether the receiver has kept something in the place of the next chunk. */
  get isNextKept(): boolean {
    return this.#sent < this.#kept;
  }

  /** Whether the receiver has to speak before the next chunk can go: to accept, or to say what it has in its place. */
  get mustWait(): boolean {
    return this.#state === "offered" || (this.isNextKept && this.#haves.length === 0);
  }

  /** The first frame. @throws `NAME_INVALID` */
  offer({ id, name, chunkBytes, metadata }: Shipment): Uint8Array {
    const fields = encodeMetadata(metadata);
    const bytes = new TextEncoder().encode(checkName(name));
    return encodeOffer({
      id,
      name: bytes,
      fields,
      size: this.#size,
      chunkBytes,
      hash: hashSha256,
      features: featureResume,
    });
  }

  /** The frame for the next bytes, which are referenced. */
  chunk(data: Uint8Array): [Uint8Array, Uint8Array] {
    const frame = encodeChunk(this.#sent, data);
    this.#sent += data.length;
    return frame;
  }

  /** The frame for the next bytes, in whose place the receiver has kept something: they travel only if that is something else. */
  chunkOrCopy(data: Uint8Array, digest: Uint8Array): Uint8Array[] {
    const theirs = this.#haves.shift();
    if (!digest.every((byte, at) => byte === theirs?.[at])) return this.chunk(data);
    const frame = encodeCount("copy", this.#sent);
    this.#sent += data.length;
    this.#resumed += data.length;
    return [frame];
  }

  /** The last frame. */
  end(digest: Uint8Array): Uint8Array {
    this.#total = { size: this.#sent, digest };
    this.#state = "ended";
    return encodeTotal("end", this.#total);
  }

  /** Takes a frame of the receiver. @throws what the receiver gave up with; `PROTOCOL` if the frame makes no sense here. */
  answer(frame: Uint8Array): Answer {
    const kind = frame[0];
    if (kind === frameKinds.abort) throw this.#aborted(frame);
    if (kind === frameKinds.accept && this.#state === "offered") {
      const kept = decodeCount(frame);
      if (kept !== null && kept <= BigInt(this.#size)) {
        this.#kept = Number(kept);
        this.#state = "accepted";
        return { type: "accepted" };
      }
    }
    if (kind === frameKinds.have && this.isNextKept && this.#haves.length < havesAheadLimit) {
      const digest = decodeHave(frame);
      if (digest !== null) {
        this.#haves.push(digest);
        return { type: "have" };
      }
    }
    if (kind === frameKinds.taken && this.#state !== "offered") {
      const count = decodeCount(frame);
      if (count !== null && count >= BigInt(this.#taken) && count <= BigInt(this.#sent)) {
        this.#taken = Number(count);
        return { type: "taken", bytes: this.#taken };
      }
    }
    if (kind === frameKinds.done && this.#total !== null) return this.#done(frame, this.#total);
    throw this.#error(
      "OCTOPII_LANE_PROTOCOL",
      `${this.#peer} sent a frame that makes no sense there (kind ${kind ?? "missing"}).`,
    );
  }

  #done(frame: Uint8Array, total: Total): Answer {
    const fits = totalFits(frame, total);
    if (fits === null)
      throw this.#error(
        "OCTOPII_LANE_PROTOCOL",
        `${this.#peer} ended the transfer with a frame that makes no sense.`,
      );
    if (!fits)
      throw this.#error(
        "OCTOPII_LANE_CORRUPT",
        `${this.#peer} says that it published something else than was sent.`,
      );
    this.#state = "done";
    this.#taken = total.size;
    return { type: "done" };
  }

  #aborted(frame: Uint8Array): LaneError {
    const abort = decodeAbort(frame);
    if (abort === null)
      return this.#error(
        "OCTOPII_LANE_PROTOCOL",
        `${this.#peer} gave up with a frame that makes no sense.`,
      );
    const message = `${this.#peer} did not take the transfer: ${abort.sentence}`;
    return new LaneError(failureCode(abort.number), message, {
      outcome: abort.outcome,
      details: { reason: abort.sentence },
    });
  }

  #error(code: "OCTOPII_LANE_PROTOCOL" | "OCTOPII_LANE_CORRUPT", message: string): LaneError {
    return new LaneError(code, message, { outcome: this.outcome });
  }
}
