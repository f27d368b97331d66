import type { Frame } from "./frames.js";
import type { MemoryStream } from "./memory-stream.js";

/** The maximum stream data per packet. A packet is delivered or lost as a whole. */
const maxPacketBytes = 64 * 1024;
/** The maximum number of frames per packet. */
const maxPacketFrames = 256;

/** The send queue of a connection: control frames first, then streams in round-robin order. */
export class Outbox {
  bytesSent = 0;
  #limit: number;
  #ready: Frame[] = [];
  #senders: MemoryStream[] = [];

  /** @param windowBytes - The peer's initial connection-level flow control window. */
  constructor(windowBytes: number) {
    this.#limit = windowBytes;
  }

  put(frame: Frame): void {
    this.#ready.push(frame);
  }

  /** Adds a stream to the queue, if it has something to send and is not already queued. */
  enqueue(stream: MemoryStream): void {
    if (stream.queued || stream.id < 0 || !stream.wantsToSend) return;
    stream.queued = true;
    this.#senders.push(stream);
  }

  grow(limit: number): void {
    this.#limit = Math.max(this.#limit, limit);
  }

  clear(): void {
    this.#ready = [];
    this.#senders = [];
  }

  /** Returns the next packet, or null if nothing can be sent now. */
  nextPacket(): Frame[] | null {
    const packet = this.#ready.splice(0, maxPacketFrames);
    let bytes = 0;
    let idle = 0;
    while (
      bytes < maxPacketBytes &&
      packet.length < maxPacketFrames &&
      idle < this.#senders.length
    ) {
      const stream = this.#senders.shift() as MemoryStream;
      const frame = stream.nextFrame(
        Math.min(this.#limit - this.bytesSent, maxPacketBytes - bytes),
      );
      if (stream.wantsToSend) this.#senders.push(stream);
      else stream.queued = false;
      if (frame === null) {
        idle += 1;
        continue;
      }
      idle = 0;
      packet.push(frame);
      bytes += frame.bytes?.length ?? 0;
      this.bytesSent += frame.bytes?.length ?? 0;
    }
    return packet.length === 0 ? null : packet;
  }
}
