import { toHex } from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { LaneError } from "../errors.js";
import { withFacts } from "../facts.js";
import { digestOf } from "../hasher.js";
import type { LanePorts } from "../ports.js";
import { cutShort, failureNumber } from "../protocol/failure-codes.js";
import { answerBytesLimit } from "../protocol/frame-format.js";
import { OutgoingProtocol, type Shipment } from "../protocol/outgoing-protocol.js";
import { FrameStream } from "../stream/frame-stream.js";
import { ProgressWatch } from "../stream/progress-watch.js";
import type { OnProgress, TransferResult } from "../transfer.js";
import type { Source } from "./source.js";

/** What a {@link Sender} works with. */
export interface SenderParts {
  readonly ports: LanePorts;
  readonly peer: PeerIdentity;
  readonly stream: Stream;
  readonly source: Source;
  readonly shipment: Shipment;
  readonly noProgressTimeoutMs: number;
  readonly onProgress: OnProgress;
}

/** One transfer on its way to a peer. */
export class Sender {
  readonly #parts: SenderParts;
  readonly #protocol: OutgoingProtocol;
  readonly #frames: FrameStream;
  readonly #startedAt: number;
  #hasFailed = false;
  #wake: () => void = () => undefined;
  #reported = -1;

  constructor(parts: SenderParts) {
    this.#parts = parts;
    const { peer, stream, shipment, ports } = parts;
    this.#startedAt = ports.clock.now();
    this.#protocol = new OutgoingProtocol(peer.name, shipment.size);
    this.#frames = new FrameStream(stream, answerBytesLimit, (close) =>
      cutShort(peer.name, close, this.#protocol.outcome),
    );
  }

  /** Sends all of it; resolves when the peer has published it. Once `signal` aborts, the peer is told, and it rejects with the reason. */
  async run(signal: AbortSignal): Promise<TransferResult> {
    const { ports, noProgressTimeoutMs, shipment, peer } = this.#parts;
    const aborted = (): void => this.#giveUp(this.#ownReason(signal.reason));
    signal.addEventListener("abort", aborted, { once: true });
    const watch = new ProgressWatch(ports, noProgressTimeoutMs, () =>
      this.#giveUp(this.#stalled()),
    );
    this.#frames.onMoved = () => watch.moved();
    try {
      const digest = await this.#send();
      this.#frames.release(null);
      const durationMs = ports.clock.now() - this.#startedAt;
      return {
        id: toHex(shipment.id),
        name: shipment.name,
        peer,
        bytes: shipment.size,
        resumedBytes: this.#protocol.resumed,
        checksum: toHex(digest),
        durationMs,
      };
    } catch (error) {
      this.#frames.release(failureNumber(error));
      throw withFacts(error, this.#facts());
    } finally {
      watch.stop();
      signal.removeEventListener("abort", aborted);
    }
  }

  /** @returns the digest, when the peer has confirmed it. */
  async #send(): Promise<Uint8Array> {
    const answers = this.#readAnswers();
    // Whoever waits for room waits in vain once the peer has given up.
    answers.catch((error: unknown) => {
      this.#frames.fail(error);
      this.#hasFailed = true;
      this.#wake();
    });
    await this.#write([this.#protocol.offer(this.#parts.shipment)], answers);
    await this.#hearReceiver(answers);
    const digest = await this.#sendContent(answers);
    await this.#write([this.#protocol.end(digest)], answers);
    this.#frames.end();
    await answers;
    this.#report(this.#parts.shipment.size);
    return digest;
  }

  async #sendContent(answers: Promise<void>): Promise<Uint8Array> {
    const { source, ports } = this.#parts;
    const { size } = source;
    const hash = ports.hasher.begin();
    let reading = this.#read(0);
    for (let offset = 0; offset < size; ) {
      const data = await reading;
      offset += data.length;
      // The next chunk is read while this one is checked and leaves.
      reading = this.#read(offset);
      await hash.update(data);
      await this.#write(await this.#frameFor(data, answers), answers);
    }
    await source.checkSize();
    return hash.digest();
  }

  async #frameFor(data: Uint8Array, answers: Promise<void>): Promise<Uint8Array[]> {
    if (!this.#protocol.isNextKept) return this.#protocol.chunk(data);
    const digest = await digestOf(this.#parts.ports.hasher, data);
    await this.#hearReceiver(answers);
    return this.#protocol.chunkOrCopy(data, digest);
  }

  /** Waits until the next chunk can go. No race with `answers`: each would hold memory until the transfer ends. */
  async #hearReceiver(answers: Promise<void>): Promise<void> {
    while (this.#protocol.mustWait && !this.#hasFailed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#hasFailed) await answers;
  }

  #read(offset: number): Promise<Uint8Array> {
    const { source, shipment } = this.#parts;
    const length = Math.min(shipment.chunkBytes, source.size - offset);
    if (length <= 0) return Promise.resolve(new Uint8Array(0));
    const reading = source.read(offset, length);
    // Nobody may come back for it.
    reading.catch(() => undefined);
    return reading;
  }

  async #write(parts: readonly Uint8Array[], answers: Promise<void>): Promise<void> {
    // A peer that reads no more says why.
    if (!(await this.#frames.write(parts))) await answers;
  }

  /** Resolves when the peer has confirmed the whole. */
  async #readAnswers(): Promise<void> {
    for (;;) {
      const frame = await this.#frames.next();
      if (frame === null) throw cutShort(this.#parts.peer.name, null, this.#protocol.outcome);
      const answer = this.#protocol.answer(frame);
      if (answer.type === "done") return;
      if (answer.type === "taken") this.#report(answer.bytes);
      else this.#wake();
    }
  }

  #report(transferredBytes: number): void {
    if (transferredBytes === this.#reported) return;
    this.#reported = transferredBytes;
    this.#parts.onProgress({ transferredBytes, totalBytes: this.#parts.shipment.size });
  }

  #giveUp(reason: unknown): void {
    this.#frames.fail(reason);
    // At once: a disk that hangs must not keep the peer waiting.
    this.#frames.release(failureNumber(reason));
  }

  /** Whoever closes the lane does not know how far each transfer is. A caller's own reason stays what it is. */
  #ownReason(reason: unknown): unknown {
    if (!(reason instanceof LaneError)) return reason;
    return new LaneError(reason.code, reason.message, {
      outcome: this.#protocol.outcome,
      cause: reason.cause,
      details: reason.details,
    });
  }

  #stalled(): LaneError {
    const { peer, noProgressTimeoutMs, shipment } = this.#parts;
    const message = `Nothing of '${shipment.name}' has moved to ${peer.name} for ${noProgressTimeoutMs} ms (noProgressTimeoutMs).`;
    return new LaneError("OCTOPII_LANE_TIMEOUT", message, { outcome: this.#protocol.outcome });
  }

  #facts(): Record<string, unknown> {
    const { peer, shipment, ports } = this.#parts;
    return {
      peer: peer.name,
      name: shipment.name,
      bytes: this.#protocol.taken,
      durationMs: ports.clock.now() - this.#startedAt,
    };
  }
}
