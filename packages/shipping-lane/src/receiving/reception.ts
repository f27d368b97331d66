import { onAbort, toHex } from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { LaneError } from "../errors.js";
import { localError, withFacts } from "../facts.js";
import { digestOf } from "../hasher.js";
import type { ShippingLaneConfig } from "../options.js";
import { checkNumber } from "../options.js";
import type { LaneConnection, LanePorts } from "../ports.js";
import { cutShort, failureNumber } from "../protocol/failure-codes.js";
import { chunkHeadBytes, digestBytes, offerBytesLimit } from "../protocol/frame-format.js";
import type { Offer } from "../protocol/frames.js";
import { IncomingProtocol, type Span } from "../protocol/incoming-protocol.js";
import { FrameStream } from "../stream/frame-stream.js";
import { ProgressWatch } from "../stream/progress-watch.js";
import type {
  IncomingOffer,
  OfferHandler,
  OnProgress,
  ReceiveOptions,
  SaveOptions,
  TransferResult,
} from "../transfer.js";
import type { Inbox } from "./inbox.js";
import { type MemoryBudget, MemoryTarget, type Target } from "./target.js";

/** What a {@link Reception} works with. */
export interface ReceptionParts {
  readonly ports: LanePorts;
  readonly config: ShippingLaneConfig;
  readonly peer: PeerIdentity;
  readonly connection: LaneConnection;
  readonly stream: Stream;
  readonly inbox: Inbox;
  readonly budget: MemoryBudget;
  readonly isWindows: boolean;
  /** Wraps what a caller gave, which may throw. */
  readonly guarded: (onProgress: OnProgress | undefined) => OnProgress;
  /** Aborts when the lane closes. */
  readonly closing: AbortSignal;
}

/** One transfer that a peer has begun. */
export class Reception {
  readonly #parts: ReceptionParts;
  readonly #protocol: IncomingProtocol;
  readonly #frames: FrameStream;
  readonly #watch: ProgressWatch;
  readonly #startedAt: number;
  /** What {@link IncomingOffer.signal} is. */
  readonly #over: AbortController = new AbortController();
  #isPublishing = false;
  #isDecided = false;
  #transfer: Promise<unknown> | null = null;

  constructor(parts: ReceptionParts) {
    this.#parts = parts;
    const { peer, stream, ports, config } = parts;
    this.#startedAt = ports.clock.now();
    this.#protocol = new IncomingProtocol(peer.name);
    this.#frames = new FrameStream(stream, offerBytesLimit, (close) =>
      cutShort(peer.name, close, "failed"),
    );
    this.#watch = new ProgressWatch(ports, config.noProgressTimeoutMs, () =>
      this.#giveUp(this.#stalled()),
    );
    this.#frames.onMoved = () => this.#watch.moved();
    this.#frames.onClosed = (reason) => this.#giveUp(reason);
  }

  /** Resolves when all is over; once the lane closes, a handler that has not settled is not waited for. Never rejects. */
  async run(handler: OfferHandler): Promise<void> {
    const { closing, ports, peer } = this.#parts;
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      unwatch = onAbort(closing, () => {
        this.#giveUp(closing.reason);
        resolve();
      });
    });
    try {
      const offer = await this.#readOffer();
      await Promise.race([this.#decide(offer, handler), closed]);
      await this.#transfer;
    } catch (error) {
      this.#giveUp(error);
      ports.logger.warn(
        { peer: peer.name, error },
        "A transfer that a peer began was not received.",
      );
    } finally {
      unwatch();
      this.#watch.stop();
    }
  }

  async #readOffer(): Promise<Offer> {
    const frame = await this.#frames.next();
    if (frame === null)
      throw new LaneError(
        "OCTOPII_LANE_PROTOCOL",
        `${this.#parts.peer.name} ended the stream before its offer.`,
      );
    const offer = this.#protocol.offer(frame, this.#parts.isWindows);
    this.#frames.maxFrameBytes = chunkHeadBytes + Math.max(offer.chunkBytes, 64);
    return offer;
  }

  async #decide(offer: Offer, handler: OfferHandler): Promise<void> {
    const { ports, peer } = this.#parts;
    try {
      await handler(this.#offered(offer));
    } catch (error) {
      ports.logger.warn(
        { peer: peer.name, name: offer.name, error },
        "Whoever decides about transfers failed.",
      );
    }
    if (!this.#isDecided) this.#refuse("nobody here took it");
  }

  #offered(offer: Offer): IncomingOffer {
    const { config, inbox, budget, peer, connection } = this.#parts;
    const claimant = {
      connection,
      signal: this.#over.signal,
      giveUp: (reason: unknown) => this.#giveUp(reason),
    };
    return {
      id: toHex(offer.id),
      name: offer.name,
      size: offer.size,
      metadata: offer.metadata,
      peer,
      signal: this.#over.signal,
      saveTo: (path, options: SaveOptions = {}) =>
        this.#take(async () => {
          const open = () => inbox.open(path, options.replace === true, claimant);
          const { result } = await this.#receive(offer, options, config.maxFileBytes, open);
          return { ...result, path };
        }),
      toMemory: (options: ReceiveOptions = {}) =>
        this.#take(async () => {
          const open = async () => new MemoryTarget(offer.size, budget);
          const { result, target } = await this.#receive(
            offer,
            options,
            config.maxMemoryBytes,
            open,
          );
          return { ...result, data: target.data };
        }),
      refuse: (reason) => {
        this.#expectUndecided();
        this.#refuse(reason);
      },
    };
  }

  #take<Result>(receive: () => Promise<Result>): Promise<Result> {
    this.#expectUndecided();
    this.#isDecided = true;
    const transfer = receive();
    // A handler that does not wait for it must not bring the process down.
    this.#transfer = transfer.catch(() => undefined);
    return transfer;
  }

  #expectUndecided(): void {
    if (this.#isDecided)
      throw new Error("This offer has been decided about already; each is, once.");
  }

  #refuse(reason: string): void {
    this.#isDecided = true;
    this.#giveUp(
      localError(
        "OCTOPII_LANE_REFUSED",
        `The transfer was refused: ${reason}`,
        reason.replace(/\.$/, ""),
      ),
    );
  }

  async #receive<Kind extends Target>(
    offer: Offer,
    options: ReceiveOptions,
    bytesMax: number,
    open: () => Promise<Kind>,
  ): Promise<{ readonly result: TransferResult; readonly target: Kind }> {
    const { signal, maxBytes = bytesMax, onProgress } = options;
    const cancelled = (): void => this.#giveUp(signal?.reason);
    const unwatch = onAbort(signal, cancelled);
    let target: Kind | null = null;
    try {
      checkNumber("maxBytes", maxBytes, 0);
      if (signal?.aborted === true) cancelled();
      this.#over.signal.throwIfAborted();
      if (offer.size > maxBytes) throw tooLarge(offer, maxBytes);
      target = await open();
      const digest = await this.#content(offer, target, this.#parts.guarded(onProgress));
      return { result: await this.#publish(offer, target, digest), target };
    } catch (error) {
      this.#giveUp(error, true);
      await target?.abandon(error);
      throw withFacts(error, this.#facts(offer));
    } finally {
      unwatch();
      this.#watch.stop();
    }
  }

  /** @returns the digest of what has come. */
  async #content(offer: Offer, target: Target, onProgress: OnProgress): Promise<Uint8Array> {
    const hash = this.#parts.ports.hasher.begin();
    await this.#frames.write([this.#protocol.accept(target.basis?.size ?? 0)]);
    for (;;) {
      await this.#tellKept(target);
      const arrival = this.#protocol.arrival(await this.#nextFrame());
      if (arrival.type === "end") break;
      const isCopy = arrival.type === "copy";
      const data = isCopy ? await readKept(target, arrival) : arrival.data;
      await Promise.all([hash.update(data), target.write(data, isCopy)]);
      this.#over.signal.throwIfAborted();
      const transferredBytes = this.#protocol.received;
      this.#frames.tryWrite(this.#protocol.taken(transferredBytes));
      onProgress({ transferredBytes, totalBytes: offer.size });
    }
    if ((await this.#frames.next()) !== null)
      throw new LaneError("OCTOPII_LANE_PROTOCOL", "The transfer goes on after its end.");
    return hash.digest();
  }

  /** Tells the digests of kept chunks, a little ahead of the sender: so frames keep moving both ways, however much there is to compare. */
  async #tellKept(target: Target): Promise<void> {
    for (let span = this.#protocol.dueHave(); span !== null; span = this.#protocol.dueHave()) {
      const data = await readKept(target, span).catch(() => null);
      // What cannot be read is like nothing that the sender has, and is sent.
      const digest =
        data === null
          ? new Uint8Array(digestBytes)
          : await digestOf(this.#parts.ports.hasher, data);
      this.#over.signal.throwIfAborted();
      await this.#frames.write([this.#protocol.have(digest)]);
    }
  }

  async #publish(offer: Offer, target: Target, digest: Uint8Array): Promise<TransferResult> {
    const { peer, ports } = this.#parts;
    const total = this.#protocol.check(digest);
    this.#over.signal.throwIfAborted();
    // From here on nobody stops it: whoever gives up now would not know what is there.
    this.#isPublishing = true;
    this.#watch.stop();
    await target.publish();
    this.#frames.finish(this.#protocol.done(total), 0);
    const durationMs = ports.clock.now() - this.#startedAt;
    return {
      id: toHex(offer.id),
      name: offer.name,
      peer,
      bytes: total.size,
      resumedBytes: this.#protocol.resumed,
      checksum: toHex(digest),
      durationMs,
    };
  }

  async #nextFrame(): Promise<Uint8Array> {
    const frame = await this.#frames.next();
    if (frame !== null) return frame;
    throw new LaneError(
      "OCTOPII_LANE_PROTOCOL",
      `${this.#parts.peer.name} ended the stream within the transfer.`,
    );
  }

  /** Ends the transfer, whatever it waits for, and tells the sender why. Only the first time counts. */
  #giveUp(reason: unknown, isOwn = false): void {
    if (this.#isPublishing && !isOwn) return;
    if (!this.#over.signal.aborted) this.#over.abort(reason);
    this.#frames.fail(reason);
    this.#frames.finish(this.#protocol.abort(reason), failureNumber(reason));
  }

  #stalled(): LaneError {
    const { peer, config } = this.#parts;
    const message = `Nothing of a transfer from ${peer.name} has moved for ${config.noProgressTimeoutMs} ms (noProgressTimeoutMs).`;
    return new LaneError("OCTOPII_LANE_TIMEOUT", message);
  }

  #facts(offer: Offer): Record<string, unknown> {
    const { peer, ports } = this.#parts;
    const durationMs = ports.clock.now() - this.#startedAt;
    return { peer: peer.name, name: offer.name, bytes: this.#protocol.received, durationMs };
  }
}

function readKept({ basis }: Target, { offset, length }: Span): Promise<Uint8Array> {
  if (basis === null) throw new Error("Nothing is kept without a basis.");
  return basis.read(offset, length);
}

function tooLarge({ name, size }: Offer, maxBytes: number): LaneError {
  const message = `'${name}' has ${size} bytes, and at most ${maxBytes} are received (maxBytes); raise the limit if that is wanted.`;
  return localError(
    "OCTOPII_LANE_TOO_LARGE",
    message,
    `it has ${size} bytes, and at most ${maxBytes} are received`,
    {
      details: { size, maxBytes },
    },
  );
}
