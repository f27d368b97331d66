import { aPath, aString, checkArgument, checkOptions, onAbort } from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { anchorPath } from "@octopii/system";
import type { ResolvedDependencies } from "../dependencies.js";
import { createLocalError, getSystemCode, isLaneError, LaneError, withDetails } from "../errors.js";
import { findNameProblem, runsOnWindows } from "../name.js";
import type { ShippingLaneConfig } from "../options.js";
import { createStreamError, toFailureNumber } from "../protocol/failure-codes.js";
import { maxResponseBytes } from "../protocol/frame-format.js";
import { decodeRequest, encodeCount } from "../protocol/frames.js";
import { createAbortFrame } from "../protocol/incoming-protocol.js";
import { FrameStream } from "../stream/frame-stream.js";
import { createHandlerTimeoutError, HandlerWatchdog } from "../stream/handler-watchdog.js";
import { describeStall, ProgressWatchdog } from "../stream/progress-watchdog.js";
import type { IncomingRequest, RequestHandler, SendOptions, TransferResult } from "../transfer.js";
import { sendRules } from "./send-rules.js";

interface ResponderOptions {
  readonly dependencies: ResolvedDependencies;
  readonly peer: PeerIdentity;
  readonly stream: Stream;
  readonly config: ShippingLaneConfig;
  /** Aborts when the lane closes. */
  readonly closing: AbortSignal;
  /** Called while the handler works. */
  readonly onActivity: () => void;
  /** Sends a file. Calls `takeStream` once the file is open, and then owns the stream. */
  readonly send: (
    file: { readonly name: string; readonly path: string; readonly takeStream: () => Stream },
    options: SendOptions,
  ) => Promise<TransferResult>;
}

/** Runs one incoming request, until it is rejected or a `Sender` takes over its stream. */
export class Responder {
  readonly #options: ResponderOptions;
  readonly #frames: FrameStream;
  readonly #watchdog: ProgressWatchdog;
  readonly #handlerWatchdog: HandlerWatchdog;
  readonly #controller: AbortController = new AbortController();
  #isDecided = false;
  #ownsStream = true;
  #transfer: Promise<unknown> | null = null;

  constructor(options: ResponderOptions) {
    this.#options = options;
    const { dependencies, peer, stream, config } = options;
    const timeoutMs = config.noProgressTimeoutMs;
    this.#frames = new FrameStream(stream, maxResponseBytes, (close) =>
      createStreamError(peer.name, close, "failed"),
    );
    this.#frames.onClosed = (reason) => this.#abort(reason);
    this.#watchdog = new ProgressWatchdog(dependencies, timeoutMs, () => {
      const message = `The request from ${peer.name} ${describeStall(timeoutMs, false)}`;
      this.#abort(new LaneError("OCTOPII_LANE_INTERRUPTED", message));
    });
    this.#handlerWatchdog = new HandlerWatchdog({
      dependencies,
      config,
      keepAlive: () => {
        this.#watchdog.recordProgress();
        if (this.#ownsStream) this.#frames.tryWrite(encodeCount("receipt", 0));
        options.onActivity();
      },
      onExpired: () => {
        const error = createHandlerTimeoutError("The request handler", config, "failed");
        dependencies.logger.warn({ peer: peer.name, err: error }, "Request handler timed out");
        if (this.#ownsStream) this.#abort(error);
      },
    });
  }

  /**
   * Resolves when the transfer and the handler have finished. Stops waiting for the handler once
   * the lane closes. Never rejects.
   */
  async run(handler: RequestHandler): Promise<void> {
    const { closing, dependencies, peer } = this.#options;
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      unwatch = onAbort(closing, () => {
        this.#abort(closing.reason);
        resolve();
      });
    });
    try {
      const request = this.#createRequest(await this.#readName());
      this.#watchRequester().catch((error: unknown) => this.#abort(error));
      this.#handlerWatchdog.start();
      await Promise.race([handler(request), closed]);
    } catch (error) {
      // A missing file is normal, because a peer may search several holders. It gets the error.
      const level = isMissingFile(error) ? "debug" : "warn";
      dependencies.logger[level]({ peer: peer.name, err: error }, "Incoming request failed");
    }
    if (!this.#isDecided) {
      // The request stays undecided. A callback that accepts it later then gets a rejected promise,
      // whereas an exception would end the process.
      const message =
        "The request was rejected, because its handler ended without accepting it. Return or await the promise of sendFile().";
      const reason = "the request was not accepted";
      this.#abort(createLocalError("OCTOPII_LANE_REJECTED", message, reason));
    }
    await this.#transfer;
    this.#handlerWatchdog.close();
    unwatch();
  }

  async #readName(): Promise<string> {
    try {
      const frame = await this.#frames.next();
      const name = frame === null ? null : decodeRequest(frame);
      if (name === null)
        throw new LaneError("OCTOPII_LANE_PROTOCOL", "The first frame is not a valid request.");
      const problem = findNameProblem(name, runsOnWindows);
      if (problem === null) return name;
      throw new LaneError("OCTOPII_LANE_NAME_INVALID", `Invalid name: ${problem}.`);
    } catch (error) {
      this.#abort(error);
      throw error;
    }
  }

  /** Rejects if the requester ends its side before the offer, which it does only to abort. */
  async #watchRequester(): Promise<void> {
    while ((await this.#frames.next()) !== null);
    throw new LaneError(
      "OCTOPII_LANE_CANCELLED",
      `${this.#options.peer.name} cancelled the request.`,
    );
  }

  #createRequest(name: string): IncomingRequest {
    const { dependencies, peer, send } = this.#options;
    return {
      name,
      peer,
      signal: this.#controller.signal,
      sendFile: (path, options = {}) => {
        checkArgument("sendFile()", "path", path, aPath);
        checkOptions("sendFile()", options, sendRules);
        this.#assertUndecided();
        this.#isDecided = true;
        this.#handlerWatchdog.stop();
        const file = { name, path: anchorPath(path, dependencies.fileSystem) };
        const transfer = send({ ...file, takeStream: () => this.#takeStream() }, options);
        this.#transfer = transfer
          .catch((error: unknown) => this.#abort(hideLocalPath(error)))
          // A handler that works on keeps its slot, so the queued transfers wait for it.
          .then(() => this.#handlerWatchdog.start());
        return transfer;
      },
      reject: (reason) => {
        checkArgument("reject()", "reason", reason, aString);
        this.#assertUndecided();
        this.#reject(reason);
      },
    };
  }

  #takeStream(): Stream {
    this.#controller.signal.throwIfAborted();
    this.#ownsStream = false;
    this.#watchdog.stop();
    return this.#options.stream;
  }

  #assertUndecided(): void {
    if (this.#isDecided)
      throw new Error(
        "This request was already accepted or rejected. Call sendFile() or reject() only once.",
      );
  }

  #reject(reason: string): void {
    this.#isDecided = true;
    const message = `The request was rejected: ${reason}`;
    // `createAbortFrame` adds a period to the reason.
    this.#abort(createLocalError("OCTOPII_LANE_REJECTED", message, reason.replace(/\.$/, "")));
  }

  #abort(reason: unknown): void {
    this.#controller.abort(reason);
    this.#watchdog.stop();
    if (!this.#ownsStream) return;
    this.#frames.fail(reason);
    this.#frames.finish(createAbortFrame(reason), toFailureNumber(reason));
  }
}

const isMissingFile = (error: unknown): boolean =>
  isLaneError(error, "OCTOPII_LANE_SOURCE_FAILED") && getSystemCode(error.cause ?? {}) === "ENOENT";

/** Sets the reason that the peer gets instead of the message, which contains the file's path. */
function hideLocalPath(error: unknown): unknown {
  if (!(error instanceof LaneError)) return error;
  const code = error.cause === undefined ? error.code : getSystemCode(error.cause);
  return withDetails(error, { reason: `it could not read the file (${code})` });
}
