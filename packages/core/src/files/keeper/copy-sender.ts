import { minFreedBytes, type RateLimit, sleep } from "@octopii/common";
import { type HandOver, handOver, splitBytes } from "../../protocol/file-methods.ts";
import { blockBytes } from "../disk/blocks.ts";
import type { FilesHost } from "../files-host.ts";

/** The initial window of a stream, which a larger message would overdraw for a paused reader. */
const maxMessageBytes = 256 * 1024;
/** Under a rate limit, messages shrink with the number of streams, so that none looks stalled. */
const streamsPerWrite = 8;

/** Turns a file's chunks into messages. All its streams share the shipping lane's rate limit. */
export class CopySender {
  readonly #host: FilesHost;
  /** The streams that wait for the rate limit. */
  #waitingCount = 0;

  constructor(host: FilesHost) {
    this.#host = host;
  }

  /** Takes over the chunks of a `CopyReader`, and passes on whatever is not bytes. */
  async *send<Header extends object = never>(
    chunks: AsyncIterable<Header | Uint8Array>,
    signal: AbortSignal,
  ): AsyncGenerator<Header | Uint8Array | HandOver, void, void> {
    const { rate, config } = this.#host;
    const maxBytes = Math.min(maxMessageBytes, config.maxEntryBytes);
    let sentBytes = 0;
    for await (const chunk of chunks) {
      if (!(chunk instanceof Uint8Array)) {
        yield chunk;
        continue;
      }
      for (let rest = chunk; rest.length > 0;) {
        // The reader finds out whether the link is slow only during the first block.
        let [message = rest] = splitBytes(rest, sentBytes < blockBytes ? 0 : maxBytes);
        if (rate !== undefined) message = await this.#pace(rate, message, signal);
        rest = rest.subarray(message.length);
        sentBytes += message.length;
        // A small chunk from another member may share its buffer with other messages.
        yield rest.length === 0 && chunk.length >= minFreedBytes ? handOver(message) : message;
      }
    }
  }

  /** Resolves with the start of `bytes`, once the rate allows it. */
  async #pace(rate: RateLimit, bytes: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { clock, scheduler } = this.#host;
    const shares = Math.ceil(++this.#waitingCount / streamsPerWrite);
    const part = bytes.subarray(0, Math.ceil(rate.maxWriteBytes / shares));
    const delayMs = rate.reserve(part.length, clock.now());
    if (delayMs > 0) await sleep(scheduler, delayMs, signal);
    this.#waitingCount--;
    signal.throwIfAborted();
    return part;
  }
}
