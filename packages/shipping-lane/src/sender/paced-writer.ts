import type { RateLimit, TransferWindow } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import type { ResolvedDependencies } from "../dependencies.ts";
import type { FrameStream } from "../stream/frame-stream.ts";

/** Writes the frames of one transfer in pieces, within its congestion window and rate limits. */
export class PacedWriter {
  readonly #frames: FrameStream;
  readonly #window: TransferWindow;
  readonly #rates: readonly RateLimit[];
  readonly #time: ResolvedDependencies;
  #timer: Timer | null = null;
  #isStopped = false;
  #wake: () => void = () => undefined;

  constructor(
    frames: FrameStream,
    window: TransferWindow,
    rates: readonly RateLimit[],
    time: ResolvedDependencies,
  ) {
    this.#frames = frames;
    this.#window = window;
    this.#rates = rates;
    this.#time = time;
  }

  /** Like {@link FrameStream.write}. The last part is paced; those before it are small headers. */
  async write(parts: readonly Uint8Array[]): Promise<boolean> {
    const window = this.#window;
    let headers = parts.slice(0, -1);
    let rest = parts.at(-1) as Uint8Array;
    while (rest.length > 0) {
      while (window.isFull && !this.#isStopped) await this.#sleep();
      let length = window.getWriteBytes(rest.length);
      for (const rate of this.#rates) length = Math.min(length, rate.maxWriteBytes);
      const bytes = headers.reduce((sum, header) => sum + header.length, length);
      if (this.#rates.length > 0) await this.#throttle(bytes);
      window.add(bytes);
      if (!(await this.#frames.write([...headers, rest.subarray(0, length)]))) return false;
      if (this.#isStopped) return false;
      headers = [];
      rest = rest.subarray(length);
    }
    return true;
  }

  /** Records that the receiver has read the first `bytes` bytes of the stream. */
  confirm(bytes: number): void {
    this.#window.confirm(bytes);
    // While the timer is set, the writer waits for a rate limit, which a receipt must not cut
    // short.
    if (this.#timer === null) this.#wake();
  }

  /** Ends all waiting, because the transfer has failed. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#wake();
  }

  async #throttle(bytes: number): Promise<void> {
    const now = this.#time.clock.now();
    const delayMs = Math.max(...this.#rates.map((rate) => rate.reserve(bytes, now)));
    if (delayMs <= 0 || this.#isStopped) return;
    this.#timer = this.#time.scheduler.setTimer(delayMs, () => this.#wake());
    await this.#sleep();
    this.#timer = null;
  }

  #sleep(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
