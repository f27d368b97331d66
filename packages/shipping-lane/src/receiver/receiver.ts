import { createHash } from "node:crypto";
import {
  aPath,
  checkArgument,
  checkOptions,
  freeBytes,
  onAbort,
  transferWindowBytes,
} from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { anchorPath } from "@octopii/system";
import { receiveRules, saveRules } from "../call-rules.ts";
import { createDirectoryError, createTooLargeError, LaneError, withDetails } from "../errors.ts";
import { guardCallback, type LaneContext } from "../lane-context.ts";
import { runsOnWindows } from "../name.ts";
import { chunkHeaderBytes, digestBytes, maxOfferBytes } from "../protocol/frame-format.ts";
import {
  computeDigest,
  type Entry,
  encodeCount,
  encodeTotal,
  isLastBatch,
  type Offer,
} from "../protocol/frames.ts";
import { IncomingProtocol, type Span } from "../protocol/incoming-protocol.ts";
import { computeCallId, computeDirectoryId } from "../protocol/tree-digest.ts";
import { ReceiptSender } from "../stream/frame-stream.ts";
import { HandledStream } from "../stream/handled-stream.ts";
import { createHandlerTimeoutError } from "../stream/handler-watchdog.ts";
import { describeStall } from "../stream/progress-watchdog.ts";
import type {
  IncomingOffer,
  OfferHandler,
  OnProgress,
  ReceiveOptions,
  SaveOptions,
  SaveResult,
  TransferResult,
} from "../transfer.ts";
import type { Inbox } from "./inbox.ts";
import type { LockRequester } from "./path-locks.ts";
import { requestOffer } from "./request-offer.ts";
import { aSink, SinkTarget } from "./sink-target.ts";
import type { StagedBatch } from "./staging.ts";
import { MemoryTarget, type Target } from "./target.ts";

/** The shortest interval between the receipts that report disk work. */
const workReportMs = 50;

/**
 * The progress of a transfer. A failure keeps the phase, which determines the outcome.
 *
 * - `receiving`: the content is not verified yet.
 * - `waitingForMemory`: `toMemory()` waits for the budget, and then returns to `receiving`.
 * - `publishing`: the content is verified, and may appear even if the transfer is aborted.
 * - `confirmed`: the `done` frame was sent without waiting for the handler.
 */
type Phase = "receiving" | "waitingForMemory" | "publishing" | "confirmed";

/** Runs one incoming transfer. */
export class Receiver extends HandledStream {
  readonly #inbox: Inbox;
  readonly #protocol: IncomingProtocol;
  readonly #startedAt: number;
  #phase: Phase = "receiving";
  #offer: Offer | null = null;
  /** The handler runs concurrently with the transfer, so it can end in any phase. */
  #hasHandlerSucceeded = false;
  /** Set while `pipeTo()` runs. */
  #onHandlerFailed: (() => void) | null = null;
  /** The `done` frame if it waits for the handler; see `#confirmAfterHandler`. */
  #heldDone: Uint8Array | null = null;
  #staged: StagedBatch | null = null;
  #workReportedAt = Number.NEGATIVE_INFINITY;
  #fetchedChecksum: string | undefined;

  constructor(lane: LaneContext, stream: Stream, peer: PeerIdentity, inbox: Inbox) {
    super(lane, stream, peer, maxOfferBytes);
    this.#inbox = inbox;
    this.#startedAt = lane.clock.now();
    this.#protocol = new IncomingProtocol(peer.name);
    const receipts = new ReceiptSender(this.frames, lane.scheduler);
    this.frames.onProgress = () => {
      this.watchdog.recordProgress();
      receipts.schedule();
      lane.onActivity();
    };
  }

  get #mayBePublished(): boolean {
    return this.#phase === "publishing" || this.#phase === "confirmed";
  }

  /**
   * Resolves when the transfer and the handler have finished. Stops waiting for the handler once
   * the lane closes. Never rejects.
   */
  run(handler: OfferHandler): Promise<void> {
    const { config, logger } = this.lane;
    return this.watchLane(async (closed) => {
      // `close()` waits for a sink that is finishing, but not as long as a sender does.
      void closed.then(() => this.handlerWatchdog.shorten(config.noProgressTimeoutMs));
      try {
        const offer = this.#decodeOffer(await this.frames.next());
        await Promise.race([this.#runHandler(offer, handler), closed]);
        await this.transfer;
        if (this.#heldDone !== null) await this.#confirmAfterHandler(this.#heldDone);
      } catch (error) {
        this.abort(error);
        logger.warn({ peer: this.peer.name, err: error }, "Incoming transfer failed");
      } finally {
        if (this.#staged !== null) this.#inbox.staging.leave(this.#staged);
        this.watchdog.stop();
      }
    });
  }

  /** Requests a file on a stream that this side has opened, and saves it. */
  async fetch(
    name: string,
    path: string,
    options: SaveOptions,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const peer = this.peer.name;
    const unwatch = onAbort(signal, () => this.abort(signal.reason));
    this.#fetchedChecksum = options.checksum?.toLowerCase();
    // A fetch has no handler.
    this.handlerWatchdog.close();
    // A peer that rejects the request sends its reason and closes the stream. Aborting on that
    // close would hide the reason, so the handler is off until the offer has arrived.
    const { onClosed } = this.frames;
    this.frames.onClosed = null;
    try {
      signal.throwIfAborted();
      const offer = this.#decodeOffer(await requestOffer(this.frames, peer, name));
      this.frames.onClosed = onClosed;
      return await this.#createIncomingOffer({ ...offer, name }).saveTo(path, options);
    } catch (error) {
      this.abort(error);
      throw withDetails(error, { peer, name });
    } finally {
      unwatch();
      this.watchdog.stop();
    }
  }

  /**
   * The handler stores a buffer, commits a sink's output or publishes a directory. The sender may
   * delete its copy once its call succeeds, so the call succeeds only if the handler has.
   */
  async #confirmAfterHandler(done: Uint8Array): Promise<void> {
    const { closing, scheduler } = this.lane;
    // A program that receives one transfer closes its lane just as the handler returns.
    if (closing.aborted) await new Promise<void>((next) => scheduler.nextTurn(next));
    if (this.#hasHandlerSucceeded) return this.frames.finish(done, 0);
    const code = closing.aborted ? "OCTOPII_LANE_CLOSED" : "OCTOPII_LANE_STORAGE_FAILED";
    const message = "The content arrived, but its handler did not succeed. See the receiver's log.";
    this.abort(new LaneError(code, message, { outcome: "unknown" }), true);
  }

  protected keepAlive(): void {
    this.#sendReceipt();
    this.lane.onActivity();
  }

  protected onHandlerTimeout(): void {
    const { closing, config, logger } = this.lane;
    if (this.#phase === "waitingForMemory") return this.abort(this.#inbox.budget.createBusyError());
    const outcome = this.#mayBePublished ? "unknown" : "failed";
    const error = closing.aborted
      ? new LaneError("OCTOPII_LANE_CLOSED", "The lane closed while its sink worked.", { outcome })
      : createHandlerTimeoutError("The offer handler or its sink", config, outcome);
    logger.warn({ peer: this.peer.name, err: error }, "Offer handler timed out");
    if (this.#phase !== "confirmed") this.abort(error, true);
  }

  #enterStaging(directoryId: string, isLast: boolean): Promise<void> {
    const stop = async (reason: LaneError): Promise<void> => {
      this.abort(reason);
      await this.transfer;
    };
    this.#staged = { directoryId, isLast, stop };
    return this.#inbox.staging.enter(this.#staged);
  }

  #decodeOffer(frame: Uint8Array | null): Offer {
    if (frame === null)
      throw new LaneError(
        "OCTOPII_LANE_PROTOCOL",
        `${this.peer.name} ended the stream before sending an offer.`,
      );
    const offer = this.#protocol.offer(frame, runsOnWindows);
    this.#offer = offer;
    // The minimum leaves room for the `end` frame, however small the offered chunks are.
    this.frames.maxFrameBytes = chunkHeaderBytes + Math.max(offer.chunkBytes, 64);
    return offer;
  }

  async #runHandler(offer: Offer, handler: OfferHandler): Promise<void> {
    this.handlerWatchdog.start();
    try {
      await handler(this.#createIncomingOffer(offer));
      this.#hasHandlerSucceeded = true;
    } catch (error) {
      this.lane.logger.warn(
        { peer: this.peer.name, name: offer.name, err: error },
        "Offer handler failed",
      );
      this.#onHandlerFailed?.();
    }
    this.rejectUndecided("offer", "saveTo(), toMemory() or pipeTo()");
  }

  #createIncomingOffer(offer: Offer): IncomingOffer {
    const { peer } = this;
    const directoryId = computeDirectoryId(peer, offer);
    return {
      id: offer.id.toHex(),
      directoryId,
      name: offer.name,
      entries: offer.entries?.map(toPublicEntry) ?? null,
      size: offer.size,
      metadata: offer.metadata,
      peer,
      signal: this.controller.signal,
      saveTo: (path, options: SaveOptions = {}) => {
        checkArgument("saveTo()", "path", path, aPath);
        checkOptions("saveTo()", options, saveRules);
        return this.#accept(() => this.#save(offer, directoryId, path, options));
      },
      toMemory: (options: ReceiveOptions = {}) => {
        checkOptions("toMemory()", options, receiveRules);
        return this.#accept(async () => {
          const open = (maxBytes: number) => this.#openMemory(offer.size ?? 0, maxBytes);
          const { result, target } = await this.#receive(
            offer,
            options,
            this.lane.config.maxMemoryBytes,
            open,
          );
          return { ...result, data: target.data };
        });
      },
      pipeTo: (sink, options: ReceiveOptions = {}) => {
        checkArgument("pipeTo()", "sink", sink, aSink);
        checkOptions("pipeTo()", options, receiveRules);
        this.assertUndecided();
        const target = new SinkTarget(sink, this.controller.signal, this.handlerWatchdog);
        return this.#accept(() => this.#pipe(offer, target, options));
      },
      reject: (reason) => this.reject("transfer", reason),
    };
  }

  /** Repeats the receipt, which counts as progress on both sides while no content flows. */
  #reportWork(): void {
    const now = this.lane.clock.now();
    if (now - this.#workReportedAt < workReportMs) return;
    this.#workReportedAt = now;
    this.#sendReceipt();
  }

  #sendReceipt(): void {
    this.frames.tryWrite(encodeCount("receipt", this.frames.bytesRead));
  }

  async #save(
    offer: Offer,
    directoryId: string | null,
    path: string,
    options: SaveOptions,
  ): Promise<SaveResult> {
    const { config, fileSystem } = this.lane;
    const inbox = this.#inbox;
    const { entries } = offer;
    const { replace = false, links = false, maxPermissions = 0o755 } = options;
    const requester: LockRequester = {
      peer: this.peer,
      signal: this.controller.signal,
      getIdleMs: () => this.watchdog.idleMs,
      onWork: () => this.#reportWork(),
    };
    const root = anchorPath(path, fileSystem);
    const open = async (): Promise<Target> => {
      if (entries === undefined || directoryId === null)
        return inbox.open(
          root,
          { replace, maxPermissions },
          requester,
          offer,
          this.#fetchedChecksum,
        );
      const isStaged = path.includes(directoryId);
      if (isStaged) await this.#enterStaging(directoryId, isLastBatch(entries));
      const batch = { root, entries, replace, links, maxPermissions, isStaged };
      return inbox.openBatch(batch, computeCallId(directoryId, offer), requester);
    };
    const { result, target } = await this.#receive(offer, options, config.maxFileBytes, open);
    return { ...result, ...target.result, path };
  }

  /**
   * Waits for the memory budget. No bytes flow meanwhile, and the transfer holds a slot, so the
   * wait is timed like a step of the handler.
   */
  async #openMemory(size: number, maxBytes: number): Promise<MemoryTarget> {
    const { budget } = this.#inbox;
    this.#phase = "waitingForMemory";
    try {
      await this.handlerWatchdog.watch(budget.reserveInOrder(size, this.controller.signal));
    } finally {
      this.#phase = "receiving";
    }
    return new MemoryTarget(size, maxBytes, budget);
  }

  async #pipe(offer: Offer, target: SinkTarget, options: ReceiveOptions): Promise<TransferResult> {
    const { maxFileBytes } = this.lane.config;
    // Unlike a rename, a sink can hang after the last chunk, so the signal still applies then. The
    // sink may yet commit, so the sender gets an unknown outcome instead of the signal's reason.
    const unwatch = onAbort(options.signal, (reason) => {
      if (!this.#mayBePublished) return;
      this.controller.abort(reason);
      this.abort(this.#createPipeError("OCTOPII_LANE_CANCELLED", "cancelled the transfer"), true);
    });
    // The send can no longer succeed, and the sink may have lost its reader with the handler.
    this.#onHandlerFailed = () =>
      this.abort(this.#createPipeError("OCTOPII_LANE_STORAGE_FAILED", "failed"), true);
    try {
      return (await this.#receive(offer, options, maxFileBytes, async () => target)).result;
    } catch (error) {
      // The transfer may have failed before it opened the target.
      await target.abandon(error);
      throw error;
    } finally {
      this.#onHandlerFailed = null;
      unwatch();
    }
  }

  #createPipeError(code: LaneError["code"], event: string): LaneError {
    const message = `The offer handler ${event} before its sink had finished.`;
    return new LaneError(code, message, { outcome: this.#mayBePublished ? "unknown" : "failed" });
  }

  #accept<Result>(receive: () => Promise<Result>): Promise<Result> {
    this.assertUndecided();
    this.isDecided = true;
    this.handlerWatchdog.stop();
    const transfer = receive();
    // A handler that works on after its transfer keeps its slot, so the queued transfers wait.
    // This also avoids an unhandled rejection if the handler does not await the transfer.
    const watchHandler = (): void => this.handlerWatchdog.start();
    this.transfer = transfer.then(watchHandler, watchHandler);
    return transfer;
  }

  protected assertUndecided(): void {
    if (this.isDecided)
      throw new Error(
        "This offer was already accepted or rejected. Call saveTo(), toMemory(), pipeTo() or reject() only once.",
      );
  }

  async #receive<Kind extends Target>(
    offer: Offer,
    options: SaveOptions,
    defaultMaxBytes: number,
    open: (maxBytes: number) => Promise<Kind>,
  ): Promise<{ readonly result: TransferResult; readonly target: Kind }> {
    const { signal, maxBytes = defaultMaxBytes, onProgress } = options;
    this.#protocol.expectedChecksum = options.checksum?.toLowerCase() ?? null;
    const cancelled = (): void => this.abort(signal?.reason);
    const unwatch = onAbort(signal, cancelled);
    let target: Kind | null = null;
    try {
      if (signal?.aborted === true) cancelled();
      this.controller.signal.throwIfAborted();
      for (const { path, size } of offer.entries ?? [{ path: offer.name, size: offer.size }])
        if ((size ?? 0) > maxBytes) throw createTooLargeError(path, size, maxBytes);
      if (offer.entries !== undefined && options.recursive !== true)
        throw createDirectoryError(offer.name);
      target = await open(maxBytes);
      if (target.prepare) await this.frames.write([this.#protocol.need(await target.prepare())]);
      const report = guardCallback(this.lane, onProgress);
      const digest = await this.#receiveContent(offer, target, maxBytes, report);
      return { result: await this.#publish(offer, target, digest), target };
    } catch (error) {
      // Force the abort, because `publish()` itself may have failed, and the sender needs the
      // reason.
      this.abort(error, true);
      // Only content of a known size can be resumed.
      await target?.abandon(error, offer.size !== null);
      throw withDetails(error, this.#getDetails(offer));
    } finally {
      unwatch();
      this.watchdog.stop();
    }
  }

  /** Receives all chunks and returns the digest of the content. */
  async #receiveContent(
    offer: Offer,
    target: Target,
    maxBytes: number,
    onProgress: OnProgress,
  ): Promise<Uint8Array> {
    const { stream, frames, peer } = this;
    const { signal } = this.controller;
    const protocol = this.#protocol;
    const hash = createHash("sha256");
    // The sender paces itself by this side's `receipt` frames, which report the bytes read. The
    // stream's flow control window can therefore be wider than usual.
    stream.widenWindow?.(transferWindowBytes);
    await frames.write([protocol.accept(target.basis?.size ?? 0)]);
    const abort = (reason: unknown): void => this.abort(reason);
    let writing = Promise.resolve();
    for (;;) {
      // A write may close the basis file, so reads of it must not overlap with one.
      if (target.basis !== null) await writing;
      await this.#sendHaves(target);
      const bytes = await frames.next();
      if (bytes === null)
        throw new LaneError(
          "OCTOPII_LANE_PROTOCOL",
          `${peer.name} ended the stream before the transfer completed.`,
        );
      const { isFrameOwned } = frames;
      const frame = protocol.handleFrame(bytes);
      if (frame.type === "end") break;
      const transferredBytes = protocol.received;
      if (offer.size === null && transferredBytes > maxBytes)
        throw createTooLargeError(offer.name, null, maxBytes);
      const isCopy = frame.type === "copy";
      const data = isCopy ? await readBasis(target, frame) : frame.data;
      hash.update(data);
      await writing;
      signal.throwIfAborted();
      // The next chunk is received and hashed while this one is written.
      writing = target.write(data, isCopy).then(() => {
        if (isCopy) freeBytes(data);
        else if (isFrameOwned) freeBytes(bytes);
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
  async #sendHaves(target: Target): Promise<void> {
    const protocol = this.#protocol;
    for (let span = protocol.nextHave(); span !== null; span = protocol.nextHave()) {
      const data = await readBasis(target, span).catch(() => null);
      // An all-zero digest matches no chunk, so the sender resends an unreadable one.
      const digest = data === null ? new Uint8Array(digestBytes) : computeDigest(data);
      this.controller.signal.throwIfAborted();
      await this.frames.write([protocol.have(digest)]);
    }
  }

  async #publish(offer: Offer, target: Target, digest: Uint8Array): Promise<TransferResult> {
    const total = this.#protocol.verify(digest);
    this.controller.signal.throwIfAborted();
    // Publishing cannot be canceled. An abort would report a failure to the sender although the
    // content may still appear, so ignore aborts and stop the watchdog. An application's sink may
    // hang, so `handlerTimeoutMs` still applies to it, and reports an unknown outcome.
    this.#phase = "publishing";
    this.watchdog.stop();
    await target.publish();
    const done = encodeTotal("done", total);
    if (target.isDurable && !isLastBatch(offer.entries)) {
      this.#phase = "confirmed";
      // The stream's stop code 0 means no error.
      this.frames.finish(done, 0);
    } else this.#heldDone = done;
    return {
      id: offer.id.toHex(),
      name: offer.name,
      peer: this.peer,
      bytes: total.size,
      resumedBytes: this.#protocol.resumed,
      checksum: digest.toHex(),
      durationMs: this.lane.clock.now() - this.#startedAt,
    };
  }

  /** @param force - Whether to abort even if the content is being published. */
  protected override abort(reason: unknown, force = false): void {
    if (force || !this.#mayBePublished) super.abort(reason);
  }

  protected onStalled(): void {
    const message = `The transfer from ${this.peer.name} ${describeStall(this.lane.config.noProgressTimeoutMs, this.#offer?.size === null)}`;
    this.abort(new LaneError("OCTOPII_LANE_INTERRUPTED", message));
  }

  #getDetails({ name }: Offer): Record<string, unknown> {
    const durationMs = this.lane.clock.now() - this.#startedAt;
    return { peer: this.peer.name, name, bytes: this.#protocol.received, durationMs };
  }
}

const toPublicEntry = ({ path, size, target }: Entry) =>
  target === undefined ? { path, size } : { path, size, target };

function readBasis({ basis }: Target, { offset, length }: Span): Promise<Uint8Array> {
  if (basis === null) throw new Error("Cannot copy a chunk without a basis file.");
  return basis.read(offset, length);
}
