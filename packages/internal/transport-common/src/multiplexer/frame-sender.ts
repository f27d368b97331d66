import type { FramedStream } from "./framed-stream.ts";

/** If a write has less space left than this, the next data frame goes into a new write. */
const minDataBytes = 256;

/** A frame, in the representation of its transport. */
export interface SizedFrame {
  /** The size on the wire, in bytes. */
  readonly length: number;
}

/** Creates the frames of one transport. Limits and counts are totals, so they never decrease. */
export interface FrameFormat<Frame> {
  /** The size of an end frame, and of a data frame without its data. */
  readonly headerBytes: number;
  /** The size at which frames are split into another write to the socket. */
  readonly maxWriteBytes: number;
  open(id: number, protocol: string): Frame;
  /** The header of a data frame. The chunks that follow it in the write hold `length` bytes. */
  data(id: number, length: number): Frame;
  end(id: number): Frame;
  reset(id: number, code: number): Frame;
  stop(id: number, code: number): Frame;
  streamLimit(id: number, limit: number): Frame;
  connectionLimit(limit: number): Frame;
  streamCount(bidirectional: number, unidirectional: number): Frame;
}

interface FrameSocket<Frame> {
  /**
   * Writes `chunks`, which have `length` bytes in total. Returns false if the socket is full.
   * @param spent - The buffers that the socket may free after this write.
   */
  send(chunks: (Frame | Uint8Array)[], length: number, spent?: ArrayBufferLike[]): boolean;
}

/**
 * Writes a connection's frames to the socket: control frames first, then stream data in round-robin
 * order.
 */
export class FrameSender<Frame extends SizedFrame> {
  readonly format: FrameFormat<Frame>;
  bytesSent = 0;
  /** The total size of the queued control frames. */
  controlBytes = 0;
  /** The socket accepts no writes until its `onDrain`. */
  isBlocked = false;
  readonly #socket: FrameSocket<Frame>;
  readonly #maxFrameBytes: number;
  readonly #onSent: (stream: FramedStream, ended: boolean) => void;
  #control: Frame[] = [];
  readonly #ready = new Set<FramedStream>();
  /** The buffers whose last bytes are in the write that is being assembled. */
  #spent: ArrayBufferLike[] | undefined;
  #peerFrameBytes = 0;
  /** The data bytes sent on all streams, and the total that the peer allows. */
  #dataSent = 0;
  #dataLimit = 0;

  /** @param onSent - called after a stream sent its end, or sent data while it needs a drain. */
  constructor(
    socket: FrameSocket<Frame>,
    format: FrameFormat<Frame>,
    maxFrameBytes: number,
    onSent: (stream: FramedStream, ended: boolean) => void,
  ) {
    this.#socket = socket;
    this.format = format;
    this.#maxFrameBytes = maxFrameBytes;
    this.#onSent = onSent;
  }

  /** Applies the limits from the peer's hello, which allows data frames to be sent. */
  open(peerFrameBytes: number, dataLimit: number): void {
    this.#peerFrameBytes = peerFrameBytes;
    this.#dataLimit = dataLimit;
  }

  /** Queues a control frame. It is sent before any data. */
  push(frame: Frame): void {
    this.#control.push(frame);
    this.controlBytes += frame.length;
  }

  /** The caller must ensure that a {@link flush} follows. */
  markSendable(stream: FramedStream): void {
    if (stream.id < 0) return;
    this.#ready.add(stream);
    stream.isAwaitingFlush = true;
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
      const chunks: (Frame | Uint8Array)[] = [];
      let length = this.controlBytes > 0 ? this.#takeControl(chunks) : 0;
      if (this.controlBytes === 0) length = this.#takeData(chunks, length);
      if (length === 0) break;
      this.bytesSent += length;
      const spent = this.#spent;
      this.#spent = undefined;
      this.isBlocked = !this.#socket.send(chunks, length, spent);
    }
    return this.controlBytes === 0;
  }

  readonly #onSpent = (buffer: ArrayBufferLike): void => {
    this.#spent ??= [];
    this.#spent.push(buffer);
  };

  /** Moves control frames to `chunks`, and returns their size. */
  #takeControl(chunks: (Frame | Uint8Array)[]): number {
    let length = 0;
    for (const frame of this.#control) {
      if (length + frame.length > this.format.maxWriteBytes) break;
      chunks.push(frame);
      length += frame.length;
    }
    this.#control = this.#control.slice(chunks.length);
    this.controlBytes -= length;
    return length;
  }

  /** Appends data frames to `chunks`, which hold `start` bytes, and returns their new size. */
  #takeData(chunks: (Frame | Uint8Array)[], start: number): number {
    const { format } = this;
    let at = start;
    let blocked: FramedStream[] | null = null;
    for (const stream of this.#ready) {
      const room = format.maxWriteBytes - at - format.headerBytes;
      if (room < minDataBytes) break;
      this.#ready.delete(stream);
      stream.isAwaitingFlush = false;
      const allowed = Math.min(
        stream.queue.bytes,
        stream.sendLimit - stream.sent,
        this.#maxFrameBytes,
        this.#peerFrameBytes,
      );
      const length = Math.min(allowed, this.#dataLimit - this.#dataSent, room);
      if (length > 0) {
        chunks.push(format.data(stream.id, length));
        stream.queue.consume(length, chunks, this.#onSpent);
        stream.sent += length;
        this.#dataSent += length;
        at += format.headerBytes + length;
      }
      const ends = stream.queue.bytes === 0 && stream.isEnding;
      if (ends) {
        chunks.push(format.end(stream.id));
        at += format.headerBytes;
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
