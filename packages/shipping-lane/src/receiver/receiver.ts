import { aPath, aString, checkArgument, checkOptions, onAbort, toHex } from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { anchorPath } from "@octopii/system";
import type { LaneConnection, ResolvedDependencies } from "../dependencies.js";
import { createLocalError, LaneError, withDetails } from "../errors.js";
import { runsOnWindows } from "../name.js";
import type { ShippingLaneConfig } from "../options.js";
import { createStreamError, toFailureNumber } from "../protocol/failure-codes.js";
import { chunkHeaderBytes, maxOfferBytes } from "../protocol/frame-format.js";
import { type Entry, encodeCount, isLastBatch, type Offer } from "../protocol/frames.js";
import { createAbortFrame, IncomingProtocol } from "../protocol/incoming-protocol.js";
import { computeCallId, computeDirectoryId } from "../protocol/tree-digest.js";
import { FrameStream, ReceiptSender } from "../stream/frame-stream.js";
import { createHandlerTimeoutError, HandlerWatchdog } from "../stream/handler-watchdog.js";
import { describeStall, ProgressWatchdog } from "../stream/progress-watchdog.js";
import type {
  FetchOptions,
  IncomingOffer,
  OfferHandler,
  OnProgress,
  ReceiveOptions,
  SaveOptions,
  SaveResult,
  TransferResult,
} from "../transfer.js";
import type { Inbox } from "./inbox.js";
import type { LockRequester } from "./path-locks.js";
import { type ContentContext, receiveContent } from "./receive-content.js";
import {
  createDirectoryError,
  createTooLargeError,
  receiveRules,
  saveRules,
} from "./receive-rules.js";
import { requestOffer } from "./request-offer.js";
import { aSink, createSinkWriter, SinkTarget } from "./sink-target.js";
import type { StagedBatch } from "./staging.js";
import { type MemoryBudget, MemoryTarget, type Target } from "./target.js";

/** The shortest interval between the receipts that report disk work. */
const workReportMs = 50;

/** Constructor options of {@link Receiver}. */
export interface ReceiverOptions {
  readonly dependencies: ResolvedDependencies;
  readonly config: ShippingLaneConfig;
  readonly peer: PeerIdentity;
  readonly connection: LaneConnection;
  readonly stream: Stream;
  readonly inbox: Inbox;
  readonly budget: MemoryBudget;
  /** Wraps a user callback so that its exceptions are logged. */
  readonly guardCallback: (onProgress: OnProgress | undefined) => OnProgress;
  /** Aborts when the lane closes. */
  readonly closing: AbortSignal;
  /** Called whenever bytes are sent or received, and while the application works. */
  readonly onProgress: () => void;
}

/**
 * The progress of a transfer. A failure keeps the phase, which determines the outcome.
 *
 * - `offered`: the offer is neither accepted nor rejected.
 * - `rejected`: the handler has called `reject()`.
 * - `receiving`: the offer is accepted, and its content is not verified yet.
 * - `waitingForMemory`: `toMemory()` waits for the budget, and then returns to `receiving`.
 * - `publishing`: the content is verified, and may appear even if the transfer is aborted.
 * - `confirmed`: the `done` frame was sent without waiting for the handler.
 */
type Phase = "offered" | "rejected" | "receiving" | "waitingForMemory" | "publishing" | "confirmed";

/** Runs one incoming transfer. */
export class Receiver {
  readonly #options: ReceiverOptions;
  readonly #protocol: IncomingProtocol;
  readonly #frames: FrameStream;
  readonly #watchdog: ProgressWatchdog;
  readonly #handlerWatchdog: HandlerWatchdog;
  readonly #startedAt: number;
  /** Controls {@link IncomingOffer.signal}. */
  readonly #controller: AbortController = new AbortController();
  #phase: Phase = "offered";
  #offer: Offer | null = null;
  /** The handler runs concurrently with the transfer, so it can end in any phase. */
  #hasHandlerSucceeded = false;
  /** Set while `pipeTo()` runs. */
  #onHandlerFailed: (() => void) | null = null;
  /** The `done` frame if it waits for the handler; see `#confirmAfterHandler`. */
  #heldDone: Uint8Array | null = null;
  #staged: StagedBatch | null = null;
  #workReportedAt = Number.NEGATIVE_INFINITY;
  #transfer: Promise<unknown> | null = null;
  #fetchedChecksum: string | undefined;

  constructor(options: ReceiverOptions) {
    this.#options = options;
    const { peer, stream, dependencies, config } = options;
    this.#startedAt = dependencies.clock.now();
    this.#protocol = new IncomingProtocol(peer.name);
    this.#frames = new FrameStream(stream, maxOfferBytes, (close) =>
      createStreamError(peer.name, close, "failed"),
    );
    this.#watchdog = new ProgressWatchdog(dependencies, config.noProgressTimeoutMs, () =>
      this.#abort(this.#createTimeoutError()),
    );
    this.#handlerWatchdog = new HandlerWatchdog({
      dependencies,
      config,
      keepAlive: () => {
        this.#sendReceipt();
        options.onProgress();
      },
      onExpired: () => this.#handleHandlerTimeout(),
    });
    const receipts = new ReceiptSender(this.#frames, dependencies.scheduler);
    this.#frames.onProgress = () => {
      this.#watchdog.recordProgress();
      receipts.schedule();
      options.onProgress();
    };
    this.#frames.onClosed = (reason) => this.#abort(reason);
  }

  get #mayBePublished(): boolean {
    return this.#phase === "publishing" || this.#phase === "confirmed";
  }

  /**
   * Resolves when the transfer and the handler have finished. Stops waiting for the handler once
   * the lane closes. Never rejects.
   */
  async run(handler: OfferHandler): Promise<void> {
    const { closing, config, dependencies, peer } = this.#options;
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      unwatch = onAbort(closing, () => {
        this.#abort(closing.reason);
        // `close()` waits for a sink that is finishing, but not as long as a sender does.
        this.#handlerWatchdog.shorten(config.noProgressTimeoutMs);
        resolve();
      });
    });
    try {
      const offer = this.#decodeOffer(await this.#frames.next());
      await Promise.race([this.#runHandler(offer, handler), closed]);
      await this.#transfer;
      if (this.#heldDone !== null) await this.#confirmAfterHandler(this.#heldDone);
    } catch (error) {
      this.#abort(error);
      dependencies.logger.warn({ peer: peer.name, err: error }, "Incoming transfer failed");
    } finally {
      if (this.#staged !== null) this.#options.inbox.staging.leave(this.#staged);
      unwatch();
      this.#watchdog.stop();
      this.#handlerWatchdog.close();
    }
  }

  /** Requests a file on a stream that this side has opened, and saves it. */
  async fetch(
    name: string,
    path: string,
    options: FetchOptions,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const { noProgressTimeoutMs, ...saveOptions } = options;
    const peer = this.#options.peer.name;
    const unwatch = onAbort(signal, () => this.#abort(signal.reason));
    this.#fetchedChecksum = options.checksum?.toLowerCase();
    // A fetch has no handler.
    this.#handlerWatchdog.close();
    // A peer that rejects the request sends its reason and closes the stream. Aborting on that
    // close would hide the reason, so the handler is off until the offer has arrived.
    const { onClosed } = this.#frames;
    this.#frames.onClosed = null;
    try {
      signal.throwIfAborted();
      const offer = this.#decodeOffer(await requestOffer(this.#frames, peer, name));
      this.#frames.onClosed = onClosed;
      return await this.#createIncomingOffer({ ...offer, name }).saveTo(path, saveOptions);
    } catch (error) {
      this.#abort(error);
      throw withDetails(error, { peer, name });
    } finally {
      unwatch();
      this.#watchdog.stop();
    }
  }

  /**
   * The handler stores a buffer, commits a sink's output or publishes a directory. The sender may
   * delete its copy once its call succeeds, so the call succeeds only if the handler has.
   */
  async #confirmAfterHandler(done: Uint8Array): Promise<void> {
    const { closing, dependencies } = this.#options;
    // A program that receives one transfer closes its lane just as the handler returns.
    if (closing.aborted) await new Promise<void>((next) => dependencies.scheduler.nextTurn(next));
    if (this.#hasHandlerSucceeded) return this.#frames.finish(done, 0);
    const code = closing.aborted ? "OCTOPII_LANE_CLOSED" : "OCTOPII_LANE_STORAGE_FAILED";
    const message = "The content arrived, but its handler did not succeed. See the receiver's log.";
    this.#abort(new LaneError(code, message, { outcome: "unknown" }), true);
  }

  #handleHandlerTimeout(): void {
    const { budget, closing, config, dependencies, peer } = this.#options;
    if (this.#phase === "waitingForMemory") return this.#abort(budget.createBusyError());
    const outcome = this.#mayBePublished ? "unknown" : "failed";
    const error = closing.aborted
      ? new LaneError("OCTOPII_LANE_CLOSED", "The lane closed while its sink worked.", { outcome })
      : createHandlerTimeoutError("The offer handler or its sink", config, outcome);
    dependencies.logger.warn({ peer: peer.name, err: error }, "Offer handler timed out");
    if (this.#phase !== "confirmed") this.#abort(error, true);
  }

  #enterStaging(directoryId: string, isLast: boolean): Promise<void> {
    const stop = async (reason: LaneError): Promise<void> => {
      this.#abort(reason);
      await this.#transfer;
    };
    this.#staged = { directoryId, isLast, stop };
    return this.#options.inbox.staging.enter(this.#staged);
  }

  #decodeOffer(frame: Uint8Array | null): Offer {
    if (frame === null)
      throw new LaneError(
        "OCTOPII_LANE_PROTOCOL",
        `${this.#options.peer.name} ended the stream before sending an offer.`,
      );
    const offer = this.#protocol.offer(frame, runsOnWindows);
    this.#offer = offer;
    // The minimum leaves room for the `end` frame, however small the offered chunks are.
    this.#frames.maxFrameBytes = chunkHeaderBytes + Math.max(offer.chunkBytes, 64);
    return offer;
  }

  async #runHandler(offer: Offer, handler: OfferHandler): Promise<void> {
    const { dependencies, peer } = this.#options;
    this.#handlerWatchdog.start();
    try {
      await handler(this.#createIncomingOffer(offer));
      this.#hasHandlerSucceeded = true;
    } catch (error) {
      dependencies.logger.warn(
        { peer: peer.name, name: offer.name, err: error },
        "Offer handler failed",
      );
      this.#onHandlerFailed?.();
    }
    if (this.#phase !== "offered") return;
    // The offer stays undecided. A callback that accepts it later then gets a rejected promise,
    // whereas an exception would end the process.
    const message =
      "The offer was rejected, because its handler ended without accepting it. Return or await the promise of saveTo(), toMemory() or pipeTo().";
    this.#abort(createLocalError("OCTOPII_LANE_REJECTED", message, "the offer was not accepted"));
  }

  #createIncomingOffer(offer: Offer): IncomingOffer {
    const { config, peer } = this.#options;
    const directoryId = computeDirectoryId(peer, offer);
    return {
      id: toHex(offer.id),
      directoryId,
      name: offer.name,
      entries: offer.entries?.map(toPublicEntry) ?? null,
      size: offer.size,
      metadata: offer.metadata,
      peer,
      signal: this.#controller.signal,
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
            config.maxMemoryBytes,
            open,
          );
          return { ...result, data: target.data };
        });
      },
      pipeTo: (sink, options: ReceiveOptions = {}) => {
        checkArgument("pipeTo()", "sink", sink, aSink);
        checkOptions("pipeTo()", options, receiveRules);
        this.#assertUndecided();
        const target = new SinkTarget(createSinkWriter(sink), {
          signal: this.#controller.signal,
          watchdog: this.#handlerWatchdog,
        });
        return this.#accept(() => this.#pipe(offer, target, options));
      },
      reject: (reason) => {
        checkArgument("reject()", "reason", reason, aString);
        this.#assertUndecided();
        this.#reject(reason);
      },
    };
  }

  #createLockRequester(): LockRequester {
    return {
      connection: this.#options.connection,
      signal: this.#controller.signal,
      getIdleMs: () => this.#watchdog.idleMs,
      keepAlive: () => this.#reportWork(),
    };
  }

  /** Repeats the receipt, which counts as progress on both sides while no content flows. */
  #reportWork(): void {
    const now = this.#options.dependencies.clock.now();
    if (now - this.#workReportedAt < workReportMs) return;
    this.#workReportedAt = now;
    this.#sendReceipt();
  }

  #sendReceipt(): void {
    this.#frames.tryWrite(encodeCount("receipt", this.#frames.bytesRead));
  }

  async #save(
    offer: Offer,
    directoryId: string | null,
    path: string,
    options: SaveOptions,
  ): Promise<SaveResult> {
    const { config, dependencies, inbox } = this.#options;
    const { entries } = offer;
    const { replace = false, links = false, maxPermissions = 0o755 } = options;
    const requester = this.#createLockRequester();
    const root = anchorPath(path, dependencies.fileSystem);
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
    const { budget } = this.#options;
    this.#phase = "waitingForMemory";
    try {
      await this.#handlerWatchdog.watch(budget.reserveInOrder(size, this.#controller.signal));
    } finally {
      this.#phase = "receiving";
    }
    return new MemoryTarget(size, maxBytes, budget);
  }

  async #pipe(offer: Offer, target: SinkTarget, options: ReceiveOptions): Promise<TransferResult> {
    const { maxFileBytes } = this.#options.config;
    // Unlike a rename, a sink can hang after the last chunk, so the signal still applies then. The
    // sink may yet commit, so the sender gets an unknown outcome instead of the signal's reason.
    const unwatch = onAbort(options.signal, (reason) => {
      if (!this.#mayBePublished) return;
      this.#controller.abort(reason);
      this.#abort(this.#createPipeError("OCTOPII_LANE_CANCELLED", "cancelled the transfer"), true);
    });
    // The send can no longer succeed, and the sink may have lost its reader with the handler.
    this.#onHandlerFailed = () =>
      this.#abort(this.#createPipeError("OCTOPII_LANE_STORAGE_FAILED", "failed"), true);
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
    this.#assertUndecided();
    this.#phase = "receiving";
    this.#handlerWatchdog.stop();
    const transfer = receive();
    // A handler that works on after its transfer keeps its slot, so the queued transfers wait.
    // This also avoids an unhandled rejection if the handler does not await the transfer.
    const watchHandler = (): void => this.#handlerWatchdog.start();
    this.#transfer = transfer.then(watchHandler, watchHandler);
    return transfer;
  }

  #assertUndecided(): void {
    if (this.#phase !== "offered")
      throw new Error(
        "This offer was already accepted or rejected. Call saveTo(), toMemory(), pipeTo() or reject() only once.",
      );
  }

  #reject(reason: string): void {
    this.#phase = "rejected";
    this.#abort(
      createLocalError(
        "OCTOPII_LANE_REJECTED",
        `The transfer was rejected: ${reason}`,
        reason.replace(/\.$/, ""),
      ),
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
    const cancelled = (): void => this.#abort(signal?.reason);
    const unwatch = onAbort(signal, cancelled);
    let target: Kind | null = null;
    try {
      if (signal?.aborted === true) cancelled();
      this.#controller.signal.throwIfAborted();
      for (const { path, size } of offer.entries ?? [{ path: offer.name, size: offer.size }])
        if ((size ?? 0) > maxBytes) throw createTooLargeError({ name: path, size }, maxBytes);
      if (offer.entries !== undefined && options.recursive !== true)
        throw createDirectoryError(offer);
      target = await open(maxBytes);
      if (target.prepare) await this.#frames.write([this.#protocol.need(await target.prepare())]);
      const report = this.#options.guardCallback(onProgress);
      const digest = await receiveContent(this.#getContext(), offer, target, maxBytes, report);
      return { result: await this.#publish(offer, target, digest), target };
    } catch (error) {
      // Force the abort, because `publish()` itself may have failed, and the sender needs the
      // reason.
      this.#abort(error, true);
      // Only content of a known size can be resumed.
      await target?.abandon(error, offer.size !== null);
      throw withDetails(error, this.#getDetails(offer));
    } finally {
      unwatch();
      this.#watchdog.stop();
    }
  }

  #getContext(): ContentContext {
    const { peer, stream } = this.#options;
    const { signal } = this.#controller;
    const abort = (reason: unknown): void => this.#abort(reason);
    return { peer, stream, frames: this.#frames, protocol: this.#protocol, signal, abort };
  }

  async #publish(offer: Offer, target: Target, digest: Uint8Array): Promise<TransferResult> {
    const total = this.#protocol.verify(digest);
    this.#controller.signal.throwIfAborted();
    // Publishing cannot be canceled. An abort would report a failure to the sender although the
    // content may still appear, so ignore aborts and stop the watchdog. An application's sink may
    // hang, so `handlerTimeoutMs` still applies to it, and reports an unknown outcome.
    this.#phase = "publishing";
    this.#watchdog.stop();
    await target.publish();
    const done = this.#protocol.done(total);
    if (target.isDurable && !isLastBatch(offer.entries)) {
      this.#phase = "confirmed";
      // The stream's stop code 0 means no error.
      this.#frames.finish(done, 0);
    } else this.#heldDone = done;
    const { peer, dependencies } = this.#options;
    return {
      id: toHex(offer.id),
      name: offer.name,
      peer,
      bytes: total.size,
      resumedBytes: this.#protocol.resumed,
      checksum: toHex(digest),
      durationMs: dependencies.clock.now() - this.#startedAt,
    };
  }

  /**
   * Aborts the transfer and sends the reason to the sender. Only the first call has an effect.
   * @param force - Whether to abort even if the content is being published.
   */
  #abort(reason: unknown, force = false): void {
    if (this.#mayBePublished && !force) return;
    if (!this.#controller.signal.aborted) this.#controller.abort(reason);
    this.#frames.fail(reason);
    this.#frames.finish(createAbortFrame(reason), toFailureNumber(reason));
  }

  #createTimeoutError(): LaneError {
    const { peer, config } = this.#options;
    const message = `The transfer from ${peer.name} ${describeStall(config.noProgressTimeoutMs, this.#offer?.size === null)}`;
    return new LaneError("OCTOPII_LANE_INTERRUPTED", message);
  }

  #getDetails(offer: Offer): Record<string, unknown> {
    const { peer, dependencies } = this.#options;
    const durationMs = dependencies.clock.now() - this.#startedAt;
    return { peer: peer.name, name: offer.name, bytes: this.#protocol.received, durationMs };
  }
}

const toPublicEntry = ({ path, size, target }: Entry) =>
  target === undefined ? { path, size } : { path, size, target };
