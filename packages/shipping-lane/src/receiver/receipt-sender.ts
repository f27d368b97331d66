import type { Scheduler } from "@octopii/interfaces";
import { minFlightBytes } from "../protocol/frame-format.js";
import { encodeCount } from "../protocol/frames.js";
import type { FrameStream } from "../stream/frame-stream.js";

/** Reports the bytes read to the sender's congestion window, at most once per event loop turn. */
export class ReceiptSender {
  readonly #frames: FrameStream;
  readonly #scheduler: Scheduler;
  #reported = 0;
  #isScheduled = false;

  constructor(frames: FrameStream, scheduler: Scheduler) {
    this.#frames = frames;
    this.#scheduler = scheduler;
  }

  /** Call this after a read, and when the stream has buffer space again. */
  schedule(): void {
    if (this.#isScheduled || this.#frames.bytesRead === this.#reported) return;
    // A small transfer needs no receipts.
    if (this.#frames.bytesRead < minFlightBytes) return;
    this.#isScheduled = true;
    this.#scheduler.nextTurn(() => {
      const { bytesRead } = this.#frames;
      if (this.#frames.tryWrite(encodeCount("receipt", bytesRead))) this.#reported = bytesRead;
      this.#isScheduled = false;
    });
  }
}
