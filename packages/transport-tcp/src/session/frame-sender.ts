import type { TlsSocket } from "../dependencies.js";
import { encodeHeader, frameHeaderBytes, frameTypes } from "../wire/frame.js";
import type { TcpStream } from "./tcp-stream.js";

/** The size of one write: several TLS records, to amortize the cost of the call. */
const maxWriteBytes = 128 * 1024;
/** If a write has less space left than this, the next data frame goes into a new write. */
const minDataBytes = 256;

/**
 * Writes a connection's frames to the socket: control frames first, then stream data in round-robin
 * order.
 */
export class FrameSender {
  bytesSent = 0;
  /** The total size of the queued control frames. */
  controlBytes = 0;
  /** The socket accepts no writes until its `onDrain`. */
  isBlocked = false;
  readonly #socket: TlsSocket;
  readonly #maxFrameBytes: number;
  readonly #onSent: (stream: TcpStream, ended: boolean) => void;
  #control: Uint8Array[] = [];
  readonly #ready = new Set<TcpStream>();
  #peerFrameBytes = 0;
  /** The data bytes sent on all streams, and the total that the peer allows. */
  #dataSent = 0;
  #dataLimit = 0;

  /** @param onSent - called after a stream sent its end, or sent data while it needs a drain. */
  constructor(
    socket: TlsSocket,
    maxFrameBytes: number,
    onSent: (stream: TcpStream, ended: boolean) => void,
  ) {
    this.#socket = socket;
    this.#maxFrameBytes = maxFrameBytes;
    this.#onSent = onSent;
  }

  /** Applies the limits from the peer's hello, which allows data frames to be sent. */
  open(peerFrameBytes: number, dataLimit: number): void {
    this.#peerFrameBytes = peerFrameBytes;
    this.#dataLimit = dataLimit;
  }

  /** Queues a control frame. It is sent before any data. */
  push(frame: Uint8Array): void {
    this.#control.push(frame);
    this.controlBytes += frame.length;
  }

  markSendable(stream: TcpStream): void {
    if (stream.id >= 0) this.#ready.add(stream);
  }

  raiseLimit(dataLimit: number): void {
    this.#dataLimit = Math.max(this.#dataLimit, dataLimit);
  }

  /** Stops sending stream data. */
  clear(): void {
    this.#ready.clear();
  }

  /**
   * Sends until nothing is left or the socket is blocked. Does not call the application.
   * @returns whether all control frames were sent.
   */
  flush(): boolean {
    while (!this.isBlocked && (this.controlBytes > 0 || this.#ready.size > 0)) {
      const chunks: Uint8Array[] = [];
      let length = this.controlBytes > 0 ? this.#takeControl(chunks) : 0;
      if (this.controlBytes === 0) length = this.#takeData(chunks, length);
      if (length === 0) break;
      this.bytesSent += length;
      this.isBlocked = !this.#socket.send(chunks, length);
    }
    return this.controlBytes === 0;
  }

  /** Moves control frames to `chunks`, and returns their size. */
  #takeControl(chunks: Uint8Array[]): number {
    let length = 0;
    for (const frame of this.#control) {
      if (length + frame.length > maxWriteBytes) break;
      chunks.push(frame);
      length += frame.length;
    }
    this.#control = this.#control.slice(chunks.length);
    this.controlBytes -= length;
    return length;
  }

  /** Appends data frames to `chunks`, which hold `start` bytes, and returns their new size. */
  #takeData(chunks: Uint8Array[], start: number): number {
    let at = start;
    let blocked: TcpStream[] | null = null;
    for (const stream of this.#ready) {
      const room = maxWriteBytes - at - frameHeaderBytes;
      if (room < minDataBytes) break;
      this.#ready.delete(stream);
      const allowed = Math.min(
        stream.queue.bytes,
        stream.sendLimit - stream.sent,
        this.#maxFrameBytes,
        this.#peerFrameBytes,
      );
      const length = Math.min(allowed, this.#dataLimit - this.#dataSent, room);
      if (length > 0) {
        chunks.push(encodeHeader(frameTypes.data, stream.id, length));
        stream.queue.consume(length, chunks);
        stream.sent += length;
        this.#dataSent += length;
        at += frameHeaderBytes + length;
      }
      const ends = stream.queue.bytes === 0 && stream.isEnding;
      if (ends) {
        chunks.push(encodeHeader(frameTypes.end, stream.id, 0));
        at += frameHeaderBytes;
      }
      // A stream that is out of its own credit is re-added when credit arrives. A stream that is
      // blocked by the connection's credit is retried at the next flush.
      const hasMore = stream.queue.bytes > 0 && stream.sendLimit > stream.sent;
      if (hasMore && length === 0) {
        blocked ??= [];
        blocked.push(stream);
      } else if (hasMore) this.#ready.add(stream);
      if (ends || stream.needsDrain) this.#onSent(stream, ends);
    }
    if (blocked !== null) for (const stream of blocked) this.#ready.add(stream);
    return at;
  }
}
