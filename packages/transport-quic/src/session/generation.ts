import { concatBytes } from "@octopii/common";
import { SendQueue } from "@octopii/transport-common";
import type { EngineConnection } from "../dependencies.ts";
import { decodeRenewal, encodeRenewal, type RenewalMessage } from "../wire/renewal.ts";

/** The last stream that the engine's limit allows. No application's stream gets that far. */
const firstRenewalSequence = 2 ** 30 - 2;
/** Bounds a renewal stream, which carries one handshake with a certificate chain of a few KiB. */
const maxRenewalBytes = 256 * 1024;

/** Shared by all connections, which is safe because the contents never outlive a call. */
const scratch = new Uint8Array(16 * 1024);

/** Returns the ID of a unidirectional stream (RFC 9000 §2.1). */
const getUnidirectionalId = (sequence: number, isServer: boolean): number =>
  4 * sequence + (isServer ? 3 : 2);

/**
 * One of the QUIC connections that carry a transport connection in turn, with its renewal stream.
 *
 * In generation 0, a stream's ID is its ID on the wire. Later generations take over streams that
 * are already open. QUIC lets a side write to its peer's stream only after the peer has, so there
 * each direction of stream N travels on its sender's unidirectional stream number N + 1.
 */
export class Generation {
  readonly number: number;
  readonly engine: EngineConnection;
  /** The ID of the peer's renewal stream. */
  readonly renewalIn: number;
  sentPackets = 0;
  receivedPackets = 0;
  /** The bytes of all streams other than the renewal stream. */
  writtenBytes = 0;
  readBytes = 0;
  /** The peer's final `writtenBytes`, or null while it still writes to this generation. */
  peerWrittenBytes: number | null = null;
  /** Whether the peer has read all stream data that this side wrote. */
  isPeerDrained = false;
  readonly #accepted: boolean;
  readonly #renewalOut: number;
  readonly #outbox = new SendQueue();
  #inbox: Uint8Array = new Uint8Array(0);
  #renewalBytes = 0;

  constructor(number: number, engine: EngineConnection, accepted: boolean) {
    this.number = number;
    this.engine = engine;
    this.#accepted = accepted;
    const sequence = number === 0 ? firstRenewalSequence : 0;
    this.#renewalOut = getUnidirectionalId(sequence, accepted);
    this.renewalIn = getUnidirectionalId(sequence, !accepted);
  }

  getSendingId(id: number): number {
    return this.number === 0 ? id : getUnidirectionalId(id + 1, this.#accepted);
  }

  getReceivingId(id: number): number {
    return this.number === 0 ? id : getUnidirectionalId(id + 1, !this.#accepted);
  }

  /** The inverse of {@link getReceivingId}. */
  getStreamId(wireId: number): number {
    return this.number === 0 ? wireId : Math.floor(wireId / 4) - 1;
  }

  queueMessage(message: RenewalMessage): void {
    this.#outbox.push(encodeRenewal(message));
  }

  /** Passes queued messages to the engine. Returns whether it accepted anything. */
  flushMessages(): boolean {
    const queuedBytes = this.#outbox.bytes;
    while (this.#outbox.bytes > 0) {
      const taken = this.engine.streamSend(this.#renewalOut, this.#outbox.peek(scratch), false);
      if (taken <= 0) break;
      this.#outbox.consume(taken);
    }
    return this.#outbox.bytes < queuedBytes;
  }

  /** Returns the peer's next message, null if none is complete, or "invalid". */
  readMessage(): RenewalMessage | "invalid" | null {
    while (this.engine.streamReadable(this.renewalIn)) {
      const length = this.engine.streamReceive(this.renewalIn, scratch);
      this.#renewalBytes += length;
      if (length <= 0 || this.#renewalBytes > maxRenewalBytes) return "invalid";
      this.#inbox = concatBytes([this.#inbox, scratch.slice(0, length)]);
    }
    const decoded = decodeRenewal(this.#inbox);
    if (decoded === "incomplete") return null;
    if (decoded === "invalid") return decoded;
    this.#inbox = this.#inbox.subarray(decoded.length);
    return decoded.message;
  }
}
