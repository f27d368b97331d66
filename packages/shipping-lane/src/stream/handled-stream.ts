import { aString, checkArgument, onAbort } from "@octopii/common";
import type { PeerIdentity, Stream } from "@octopii/interfaces";
import { createLocalError } from "../errors.ts";
import type { LaneContext } from "../lane-context.ts";
import { createStreamError, toFailureNumber } from "../protocol/failure-codes.ts";
import { createAbortFrame } from "../protocol/incoming-protocol.ts";
import { FrameStream } from "./frame-stream.ts";
import { HandlerWatchdog } from "./handler-watchdog.ts";
import { ProgressWatchdog } from "./progress-watchdog.ts";

/** A stream with an offer or a request, which a handler of the application accepts or rejects. */
export abstract class HandledStream {
  protected readonly lane: LaneContext;
  protected readonly stream: Stream;
  protected readonly peer: PeerIdentity;
  protected readonly frames: FrameStream;
  protected readonly watchdog: ProgressWatchdog;
  protected readonly handlerWatchdog: HandlerWatchdog;
  /** Controls the signal that the handler gets. */
  protected readonly controller: AbortController = new AbortController();
  /** Whether the handler has accepted or rejected. */
  protected isDecided = false;
  /** Resolves when the accepted transfer has ended. */
  protected transfer: Promise<unknown> | null = null;

  constructor(lane: LaneContext, stream: Stream, peer: PeerIdentity, maxFrameBytes: number) {
    this.lane = lane;
    this.stream = stream;
    this.peer = peer;
    this.frames = new FrameStream(stream, maxFrameBytes, (close) =>
      createStreamError(peer.name, close, "failed"),
    );
    this.frames.onClosed = (reason) => this.abort(reason);
    this.watchdog = new ProgressWatchdog(lane, lane.config.noProgressTimeoutMs, () =>
      this.onStalled(),
    );
    this.handlerWatchdog = new HandlerWatchdog(
      lane,
      () => this.keepAlive(),
      () => this.onHandlerTimeout(),
    );
  }

  /** Keeps the peer and the queued transfers from timing out while the handler works. */
  protected abstract keepAlive(): void;
  protected abstract onStalled(): void;
  protected abstract onHandlerTimeout(): void;
  /** @throws if the handler has already accepted or rejected. */
  protected abstract assertUndecided(): void;

  /** Runs `serve` with a promise that resolves if the lane closes, which also aborts the stream. */
  protected async watchLane(serve: (closed: Promise<void>) => Promise<void>): Promise<void> {
    let unwatch = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      unwatch = onAbort(this.lane.closing, (reason) => {
        this.abort(reason);
        resolve();
      });
    });
    await serve(closed).finally(unwatch);
    this.handlerWatchdog.close();
  }

  /** Implements the handler's `reject()`. */
  protected reject(subject: string, reason: string): void {
    checkArgument("reject()", "reason", reason, aString);
    this.assertUndecided();
    this.isDecided = true;
    const message = `The ${subject} was rejected: ${reason}`;
    // `createAbortFrame` adds a period to the reason.
    this.abort(createLocalError("OCTOPII_LANE_REJECTED", message, reason.replace(/\.$/, "")));
  }

  /**
   * Rejects if the handler has ended without a decision. `isDecided` stays false. A callback that
   * accepts later then gets a rejected promise, whereas an exception would end the process.
   */
  protected rejectUndecided(subject: string, methods: string): void {
    if (this.isDecided) return;
    const message = `The ${subject} was rejected, because its handler ended without accepting it. Return or await the promise of ${methods}.`;
    this.abort(
      createLocalError("OCTOPII_LANE_REJECTED", message, `the ${subject} was not accepted`),
    );
  }

  /** Aborts, and sends the reason to the peer. Only the first call has an effect. */
  protected abort(reason: unknown): void {
    this.controller.abort(reason);
    this.frames.fail(reason);
    this.frames.finish(createAbortFrame(reason), toFailureNumber(reason));
  }
}
