import type { TlsSocket } from "../dependencies.js";
import { frameHeaderBytes, frameTypes, writeHeader } from "../wire/frame.js";
import type { TcpStream } from "./tcp-stream.js";

/** If a buffer has less space than this, the next data frame goes into a new buffer. */
const minDataBytes = 256;

/**
 * Writes a connection's frames to the socket: control frames first, then stream data in round-robin
 * order.
 */
export class FrameSender {
  bytesSent = 0;
  /** The total size of the queued control frames. */
  controlBytes = 0;
  readonly #socket: TlsSocket;
  readonly #maxFrameBytes: number;
  readonly #onSent: (stream: TcpStream, ended: boolean) => void;
  #control: Uint8Array[] = [];
  readonly #ready = new Set<TcpStream>();
  #peerFrameBytes = 0;
  /** The data bytes sent on all streams, and the total that the peer allows. */
  #dataSent = 0;
  #dataLimit = 0;

  /** @param onSent - called after a stream's data or end has been written to a buffer. */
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
   * Sends until nothing is left or the socket has no free buffer. Does not call the application.
   * @returns whether all control frames were sent.
   */
  flush(): boolean {
    while (this.#control.length > 0 || this.#hasData()) {
      const buffer = this.#socket.acquire();
      if (buffer === null) return this.#control.length === 0;
      const length = this.#fillData(buffer, this.#fillControl(buffer));
      if (length === 0) {
        this.#socket.release(buffer);
        break;
      }
      this.bytesSent += length;
      this.#socket.send(buffer, length);
    }
    return this.#control.length === 0;
  }

  #hasData(): boolean {
    return this.#ready.size > 0 && this.#peerFrameBytes > 0;
  }

  #fillControl(buffer: Uint8Array): number {
    if (this.#control.length === 0) return 0;
    let at = 0;
    let taken = 0;
    for (const frame of this.#control) {
      if (at + frame.length > buffer.length) break;
      buffer.set(frame, at);
      at += frame.length;
      taken += 1;
    }
    this.#control = taken === this.#control.length ? [] : this.#control.slice(taken);
    this.controlBytes -= at;
    return at;
  }

  #fillData(buffer: Uint8Array, start: number): number {
    if (this.#control.length > 0 || !this.#hasData()) return start;
    let at = start;
    let blocked: TcpStream[] | null = null;
    for (const stream of this.#ready) {
      const room = buffer.length - at - frameHeaderBytes;
      if (room < minDataBytes) break;
      this.#ready.delete(stream);
      const allowed = Math.min(
        stream.queue.bytes,
        stream.sendLimit - stream.sent,
        this.#maxFrameBytes,
        this.#peerFrameBytes,
      );
      const length = Math.min(allowed, this.#dataLimit - this.#dataSent, room);
      if (length > 0) at = this.#writeDataFrame(buffer, at, stream, length);
      const ends =
        stream.queue.bytes === 0 && stream.isEnding && buffer.length - at >= frameHeaderBytes;
      if (ends) {
        writeHeader(buffer, at, frameTypes.end, 0, stream.id);
        at += frameHeaderBytes;
      }
      // A stream that is out of its own credit is re-added when credit arrives. A stream that is
      // blocked by the connection's credit is retried at the next flush.
      const hasMore =
        stream.queue.bytes > 0 ? stream.sendLimit > stream.sent : stream.isEnding && !ends;
      if (hasMore && length === 0 && stream.queue.bytes > 0) {
        blocked ??= [];
        blocked.push(stream);
      } else if (hasMore) this.#ready.add(stream);
      this.#onSent(stream, ends);
    }
    if (blocked !== null) for (const stream of blocked) this.#ready.add(stream);
    return at;
  }

  #writeDataFrame(buffer: Uint8Array, at: number, stream: TcpStream, length: number): number {
    writeHeader(buffer, at, frameTypes.data, length, stream.id);
    stream.queue.moveInto(buffer, at + frameHeaderBytes, length);
    stream.sent += length;
    this.#dataSent += length;
    return at + frameHeaderBytes + length;
  }
}
