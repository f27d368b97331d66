import type { FrameSender, SizedFrame } from "./frame-sender.ts";
import type { FramedStream } from "./framed-stream.ts";
import type { FramedStreams, FramedStreamTable } from "./framed-streams.ts";

/** The parts of a connection that its receiver drives. */
export interface MultiplexerParts<Frame extends SizedFrame> {
  readonly table: FramedStreamTable;
  readonly sender: FrameSender<Frame>;
  readonly streams: FramedStreams<Frame>;
}

/** What one side of a connection accepts from the other. */
export interface ReceiveLimits {
  readonly maxFrameBytes: number;
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
}

/**
 * Validates the peer's frames, enforces flow control, and dispatches the frames to their streams.
 * A method for a frame returns how the frame violates the protocol, or null if it is valid.
 */
export class FrameReceiver<Frame extends SizedFrame> {
  /** The initial send limit of each stream, from the peer's hello. */
  peerStreamWindow = 0;
  #hasHello = false;
  readonly #owner: { wake(): void };
  readonly #table: FramedStreamTable;
  readonly #streams: FramedStreams<Frame>;
  readonly #sender: FrameSender<Frame>;
  readonly #window: number;
  readonly #maxFrameBytes: number;
  /**
   * The data bytes on all streams that have been received, that have been read, and that are
   * allowed.
   */
  #received = 0;
  #read = 0;
  #limit: number;

  constructor(owner: { wake(): void }, parts: MultiplexerParts<Frame>, limits: ReceiveLimits) {
    this.#owner = owner;
    this.#table = parts.table;
    this.#sender = parts.sender;
    this.#streams = parts.streams;
    this.#window = limits.connectionWindowBytes;
    this.#limit = limits.connectionWindowBytes;
    this.#maxFrameBytes = limits.maxFrameBytes;
  }

  /** Grants the peer more credit, if due, after data of a stream was read or discarded. */
  onConsumed(stream: FramedStream, bytes: number): void {
    if (stream.isReading) {
      const limit = stream.received.nextLimit();
      if (limit !== null) this.#sender.push(this.#sender.format.streamLimit(stream.id, limit));
    }
    this.#consume(bytes);
  }

  #consume(bytes: number): void {
    this.#read += bytes;
    if ((this.#limit - this.#read) * 2 > this.#window) return;
    this.#limit = this.#read + this.#window;
    this.#sender.push(this.#sender.format.connectionLimit(this.#limit));
  }

  /** Applies the peer's limits. `streams` is how many of each kind this side may open. */
  hello(hello: ReceiveLimits & { readonly streams: number }): string | null {
    if (this.#hasHello) return "received a second hello";
    this.#hasHello = true;
    this.peerStreamWindow = hello.streamWindowBytes;
    this.#sender.open(Math.max(1, hello.maxFrameBytes), hello.connectionWindowBytes);
    this.#table.addCredit(hello.streams, hello.streams);
    return null;
  }

  open(id: number, protocol: string): string | null {
    if (!this.#hasHello) return noHello;
    if (!this.#table.mayOpen(id)) return `stream ${id} was opened out of order or without credit`;
    this.#streams.createIncoming(id, protocol);
    return null;
  }

  dataBegins(id: number, length: number): string | null {
    const stream = this.#receiving(id);
    if (stream === null) return `received data for stream ${id}, which is not open`;
    if (length > this.#maxFrameBytes)
      return `a data frame declares ${length} bytes (limit ${this.#maxFrameBytes})`;
    if (!stream.received.expect(length)) return `stream ${id} exceeded its flow control limit`;
    if (this.#received + length > this.#limit)
      return "the connection exceeded its flow control limit";
    this.#received += length;
    return null;
  }

  data(id: number, bytes: Uint8Array): void {
    const stream = this.#table.get(id);
    if (stream?.isReading === true) stream.receiveData(bytes);
    else {
      this.#consume(bytes.length);
      if (this.#sender.controlBytes > 0) this.#owner.wake();
    }
  }

  end(id: number): string | null {
    const stream = this.#receiving(id);
    if (stream === null) return `stream ${id} ended twice or was never opened`;
    stream.receiveEnd();
    this.#streams.removeIfDone(stream);
    return null;
  }

  reset(id: number, code: number): string | null {
    const stream = this.#receiving(id);
    if (stream === null) return `stream ${id} was reset after its end or was never opened`;
    stream.receiveReset(code);
    this.#streams.removeIfDone(stream);
    return null;
  }

  /** A stop or a stream limit can legitimately arrive after the stream was removed. */
  stop(id: number, code: number): string | null {
    if (!this.#table.wasOpened(id)) return unknownStream(id);
    this.#table.get(id)?.receiveStop(code);
    return null;
  }

  streamLimit(id: number, limit: number): string | null {
    if (!this.#table.wasOpened(id)) return unknownStream(id);
    const stream = this.#table.get(id);
    if (stream === undefined || limit <= stream.sendLimit) return null;
    stream.sendLimit = limit;
    if (stream.isWireSendDone) return null;
    this.#sender.markSendable(stream);
    this.#owner.wake();
    return null;
  }

  connectionLimit(limit: number): string | null {
    if (!this.#hasHello) return noHello;
    this.#sender.raiseLimit(limit);
    this.#owner.wake();
    return null;
  }

  streamCount(bidirectional: number, unidirectional: number): string | null {
    if (!this.#hasHello) return noHello;
    this.#table.addCredit(bidirectional, unidirectional);
    this.#owner.wake();
    return null;
  }

  /** Returns the stream if the peer may still send on it. */
  #receiving(id: number): FramedStream | null {
    const stream = this.#table.get(id);
    return stream === undefined || stream.isWireReceiveDone ? null : stream;
  }
}

/** The protocol violation of a frame that precedes the hello. */
export const noHello = "the first frame is not a hello";
const unknownStream = (id: number): string =>
  `received a frame for stream ${id}, which was never opened`;
