import { aPath, checkArgument, checkOptions } from "@octopii/common";
import type { Stream } from "@octopii/interfaces";
import { anchorPath } from "@octopii/system";
import { sendRules } from "../call-rules.ts";
import type { LaneConnection } from "../dependencies.ts";
import { getSystemCode, isLaneError, LaneError, withDetails } from "../errors.ts";
import { type LaneContext, withSignal } from "../lane-context.ts";
import { findNameProblem, runsOnWindows } from "../name.ts";
import { maxResponseBytes } from "../protocol/frame-format.ts";
import { decodeRequest, encodeCount } from "../protocol/frames.ts";
import { HandledStream } from "../stream/handled-stream.ts";
import { createHandlerTimeoutError } from "../stream/handler-watchdog.ts";
import { describeStall } from "../stream/progress-watchdog.ts";
import type { IncomingRequest, RequestHandler } from "../transfer.ts";
import { openFileSource } from "./file-source.ts";
import { type PendingSource, sendSource } from "./sender.ts";

/**
 * Runs one incoming request, until it is rejected or a `Sender` takes over its stream.
 *
 * A response runs in the slot of its request. If it needed a send slot too, two lanes whose slots
 * are full of fetches from each other would deadlock.
 */
export class Responder extends HandledStream {
  readonly #connection: LaneConnection;
  #ownsStream = true;

  constructor(lane: LaneContext, stream: Stream, connection: LaneConnection) {
    super(lane, stream, connection.peer, maxResponseBytes);
    this.#connection = connection;
  }

  protected keepAlive(): void {
    this.watchdog.recordProgress();
    if (this.#ownsStream) this.frames.tryWrite(encodeCount("receipt", 0));
    this.lane.onActivity();
  }

  protected onStalled(): void {
    const message = `The request from ${this.peer.name} ${describeStall(this.lane.config.noProgressTimeoutMs, false)}`;
    this.abort(new LaneError("OCTOPII_LANE_INTERRUPTED", message));
  }

  protected onHandlerTimeout(): void {
    const error = createHandlerTimeoutError("The request handler", this.lane.config, "failed");
    this.lane.logger.warn({ peer: this.peer.name, err: error }, "Request handler timed out");
    if (this.#ownsStream) this.abort(error);
  }

  /**
   * Resolves when the transfer and the handler have finished. Stops waiting for the handler once
   * the lane closes. Never rejects.
   */
  run(handler: RequestHandler): Promise<void> {
    return this.watchLane(async (closed) => {
      try {
        const request = this.#createRequest(await this.#readName());
        this.#watchRequester().catch((error: unknown) => this.abort(error));
        this.handlerWatchdog.start();
        await Promise.race([handler(request), closed]);
      } catch (error) {
        // A missing file is normal, because a peer may search several holders. It gets the error.
        const level = isMissingFile(error) ? "debug" : "warn";
        this.lane.logger[level]({ peer: this.peer.name, err: error }, "Incoming request failed");
      }
      this.rejectUndecided("request", "sendFile()");
      await this.transfer;
    });
  }

  async #readName(): Promise<string> {
    try {
      const frame = await this.frames.next();
      const name = frame === null ? null : decodeRequest(frame);
      if (name === null)
        throw new LaneError("OCTOPII_LANE_PROTOCOL", "The first frame is not a valid request.");
      const problem = findNameProblem(name, runsOnWindows);
      if (problem === null) return name;
      throw new LaneError("OCTOPII_LANE_NAME_INVALID", `Invalid name: ${problem}.`);
    } catch (error) {
      this.abort(error);
      throw error;
    }
  }

  /** Rejects if the requester ends its side before the offer, which it does only to abort. */
  async #watchRequester(): Promise<void> {
    while ((await this.frames.next()) !== null);
    throw new LaneError("OCTOPII_LANE_CANCELLED", `${this.peer.name} cancelled the request.`);
  }

  #createRequest(name: string): IncomingRequest {
    const { lane, peer } = this;
    return {
      name,
      peer,
      signal: this.controller.signal,
      sendFile: (path, options = {}) => {
        checkArgument("sendFile()", "path", path, aPath);
        checkOptions("sendFile()", options, sendRules);
        this.assertUndecided();
        this.isDecided = true;
        this.handlerWatchdog.stop();
        const file = anchorPath(path, lane.fileSystem);
        const pending: PendingSource = {
          name,
          open: (context) => openFileSource(context, file),
          takeStream: () => this.#takeStream(),
          onActivity: lane.onActivity,
        };
        const transfer = withSignal(lane, options.signal, (signal) =>
          sendSource(lane, this.#connection, pending, options, signal),
        );
        this.transfer = transfer
          .catch((error: unknown) => this.abort(hideLocalPath(error)))
          // A handler that works on keeps its slot, so the queued transfers wait for it.
          .then(() => this.handlerWatchdog.start());
        return transfer;
      },
      reject: (reason) => this.reject("request", reason),
    };
  }

  #takeStream(): Stream {
    this.controller.signal.throwIfAborted();
    this.#ownsStream = false;
    this.watchdog.stop();
    return this.stream;
  }

  protected assertUndecided(): void {
    if (this.isDecided)
      throw new Error(
        "This request was already accepted or rejected. Call sendFile() or reject() only once.",
      );
  }

  protected override abort(reason: unknown): void {
    this.watchdog.stop();
    if (this.#ownsStream) super.abort(reason);
    else this.controller.abort(reason);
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
