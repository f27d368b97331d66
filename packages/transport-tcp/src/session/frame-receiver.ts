import { encodeConnectionLimit, encodePong, encodeStreamLimit, type Hello } from "../wire/frame.js";
import type { FrameHandler } from "../wire/frame-reader.js";
import type { ConnectionStreams, StreamTable } from "./connection-streams.js";
import type { FrameSender } from "./frame-sender.js";
import type { KeepAlive } from "./keep-alive.js";
import type { TcpStream } from "./tcp-stream.js";

/** The operations that {@link FrameReceiver} calls on its connection. */
export interface ReceiverOwner {
  /** The peer sent its first frame, which means that it accepts this side. */
  onHello(hello: Hello): void;
  onRemoteClose(code: number, reason: string): void;
  /** Requests a flush, because there may be something to send. */
  wake(): void;
  /** False once the connection starts closing. */
  readonly acceptsFrames: boolean;
}

/**
 * Validates the peer's frames, enforces flow control, and dispatches the frames to their streams.
 */
export class FrameReceiver implements FrameHandler {
  readonly #owner: ReceiverOwner;
  readonly #table: StreamTable;
  readonly #streams: ConnectionStreams;
  readonly #sender: FrameSender;
  readonly #keepAlive: KeepAlive;
  readonly #window: number;
  readonly #maxFrameBytes: number;
  #hello: Hello | null = null;
  /**
   * The data bytes on all streams that have been received, that have been read, and that are
   * allowed.
   */
  #received = 0;
  #read = 0;
  #limit: number;

  constructor(
    owner: ReceiverOwner,
    parts: {
      readonly table: StreamTable;
      readonly sender: FrameSender;
      readonly streams: ConnectionStreams;
      readonly keepAlive: KeepAlive;
    },
    limits: { readonly connectionWindowBytes: number; readonly maxFrameBytes: number },
  ) {
    this.#owner = owner;
    this.#table = parts.table;
    this.#sender = parts.sender;
    this.#streams = parts.streams;
    this.#keepAlive = parts.keepAlive;
    this.#window = limits.connectionWindowBytes;
    this.#limit = limits.connectionWindowBytes;
    this.#maxFrameBytes = limits.maxFrameBytes;
  }

  get isDone(): boolean {
    return !this.#owner.acceptsFrames;
  }

  /** The initial send limit of each stream, from the peer's hello. */
  get peerStreamWindow(): number {
    return this.#hello?.streamWindowBytes ?? 0;
  }

  /** Grants the peer more credit, if due, after data of a stream was read or discarded. */
  onConsumed(stream: TcpStream, bytes: number): void {
    if (stream.isReading) {
      const limit = stream.received.nextLimit();
      if (limit !== null) this.#sender.push(encodeStreamLimit(stream.id, limit));
    }
    this.#consume(bytes);
  }

  #consume(bytes: number): void {
    this.#read += bytes;
    if ((this.#limit - this.#read) * 2 > this.#window) return;
    this.#limit = this.#read + this.#window;
    this.#sender.push(encodeConnectionLimit(this.#limit));
  }

  hello(hello: Hello): string | null {
    if (this.#hello !== null) return "received a second hello";
    this.#hello = hello;
    this.#owner.onHello(hello);
    return null;
  }

  open(id: number, protocol: string): string | null {
    if (this.#hello === null) return noHello;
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
    if (this.#hello === null) return noHello;
    this.#sender.raiseLimit(limit);
    this.#owner.wake();
    return null;
  }

  streamCount(bidirectional: number, unidirectional: number): string | null {
    if (this.#hello === null) return noHello;
    this.#table.addCredit(bidirectional, unidirectional);
    this.#owner.wake();
    return null;
  }

  ping(token: Uint8Array): string | null {
    if (this.#hello === null) return noHello;
    this.#sender.push(encodePong(token));
    this.#owner.wake();
    return null;
  }

  pong(token: Uint8Array): string | null {
    this.#keepAlive.onPong(token);
    return null;
  }

  close(code: number, reason: string): string | null {
    this.#owner.onRemoteClose(code, reason);
    return null;
  }

  /** Returns the stream if the peer may still send on it. */
  #receiving(id: number): TcpStream | null {
    const stream = this.#table.get(id);
    return stream === undefined || stream.isWireReceiveDone ? null : stream;
  }
}

const noHello = "the first frame is not a hello";
const unknownStream = (id: number): string =>
  `received a frame for stream ${id}, which was never opened`;
