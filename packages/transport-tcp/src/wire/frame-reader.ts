import { allocateBytes, copyToOwnBuffer, freeBytes, minFreedBytes } from "@octopii/common";
import { type FrameReceiver, isProtocolName } from "@octopii/transport-common";
import {
  frameHeaderBytes,
  frameTypes,
  type Hello,
  helloVersion,
  maxControlPayloadBytes,
  readUnsigned,
} from "./frame.ts";

/**
 * Receives the frames of streams and of flow control. `dataBegins` gets the header of a data frame,
 * and `data` its payload in one or more parts. Each has a buffer of its own, or is a view of a
 * chunk that is too small to be freed.
 */
export type FrameHandler = Omit<
  FrameReceiver<Uint8Array>,
  "peerStreamWindow" | "onConsumed" | "hello"
>;

/** Receives the frames that concern the whole connection. A string describes a violation. */
export interface FrameReaderOwner {
  onHello(hello: Hello): string | null;
  onPing(token: Uint8Array): string | null;
  onPong(token: Uint8Array): void;
  onRemoteClose(code: number, reason: string): void;
  /** The reader stops if this is true after a control frame. */
  readonly isClosingOrClosed: boolean;
}

const decoder = new TextDecoder();
/** The payload lengths of the fixed-size frames. */
const fixedLengths: Readonly<Record<number, number>> = {
  [frameTypes.hello]: 17,
  [frameTypes.end]: 0,
  [frameTypes.reset]: 6,
  [frameTypes.stop]: 6,
  [frameTypes.streamLimit]: 6,
  [frameTypes.connectionLimit]: 6,
  [frameTypes.streamCount]: 12,
  [frameTypes.ping]: 8,
  [frameTypes.pong]: 8,
};

/**
 * Parses frames from a byte stream that arrives in arbitrary chunks, and keeps no large chunk. It
 * joins the TLS records of a data frame, because that copy costs less than passing each record up
 * the stack, and gives the stream's reader a buffer that it may free.
 */
export class FrameReader {
  readonly #handler: FrameHandler;
  readonly #owner: FrameReaderOwner;
  readonly #buffered: Uint8Array = new Uint8Array(frameHeaderBytes + maxControlPayloadBytes);
  #bufferedBytes = 0;
  #dataId = 0;
  #dataLeft = 0;
  /** Has room for the rest of the current data frame. Its first `#dataFilled` bytes are set. */
  #data: Uint8Array | null = null;
  #dataFilled = 0;
  #isDone = false;

  constructor(handler: FrameHandler, owner: FrameReaderOwner) {
    this.#handler = handler;
    this.#owner = owner;
  }

  /** Whether the start of a data frame waits for its rest, or for {@link flush}. */
  get hasPartialData(): boolean {
    return this.#data !== null;
  }

  /** Passes on what has arrived of the current data frame. */
  flush(): void {
    const room = this.#data;
    if (room === null) return;
    // A view of an incomplete frame would expose the uninitialized rest of the buffer.
    const data = this.#dataLeft === 0 ? room : copyToOwnBuffer(view(room, 0, this.#dataFilled));
    if (data !== room) freeBytes(room);
    this.#data = null;
    this.#dataFilled = 0;
    this.#handler.data(this.#dataId, data);
  }

  /**
   * Parses the next chunk.
   * @returns a description of a protocol violation, after which the reader is unusable, or null.
   */
  push(bytes: Uint8Array): string | null {
    let at = 0;
    while (at < bytes.length && !this.#isDone) {
      if (this.#dataLeft > 0) {
        const length = Math.min(bytes.length - at, this.#dataLeft);
        this.#addData(view(bytes, at, at + length), bytes.length < minFreedBytes);
        at += length;
        continue;
      }
      if (this.#bufferedBytes === 0 && bytes.length - at >= frameHeaderBytes) {
        const length = payloadLength(bytes, at);
        const isWhole =
          bytes[at] === frameTypes.data || bytes.length - at >= frameHeaderBytes + length;
        if (isWhole) {
          const problem = this.#frame(bytes, at, length);
          if (problem !== null) return problem;
          at += frameHeaderBytes + (bytes[at] === frameTypes.data ? 0 : length);
          continue;
        }
      }
      at = this.#buffer(bytes, at);
      const problem = this.#readBuffered();
      if (problem !== null) return problem;
    }
    return null;
  }

  /** @param mayKeep - Whether `part` stays valid, which spares a small call its copy. */
  #addData(part: Uint8Array, mayKeep: boolean): void {
    const { length } = part;
    if (mayKeep && this.#data === null && length === this.#dataLeft) {
      this.#dataLeft = 0;
      this.#handler.data(this.#dataId, part);
      return;
    }
    this.#data ??= allocateBytes(this.#dataLeft);
    this.#data.set(part, this.#dataFilled);
    this.#dataFilled += length;
    this.#dataLeft -= length;
    if (this.#dataLeft === 0) this.flush();
  }

  /** Buffers the part of the current frame that starts at `at`, and returns the offset after it. */
  #buffer(bytes: Uint8Array, at: number): number {
    const wanted =
      this.#bufferedBytes < frameHeaderBytes
        ? frameHeaderBytes
        : frameHeaderBytes + payloadLength(this.#buffered, 0);
    const end = Math.min(bytes.length, at + wanted - this.#bufferedBytes);
    this.#buffered.set(view(bytes, at, end), this.#bufferedBytes);
    this.#bufferedBytes += end - at;
    return end;
  }

  #readBuffered(): string | null {
    if (this.#bufferedBytes < frameHeaderBytes) return null;
    const type = this.#buffered[0] ?? 0;
    const length = payloadLength(this.#buffered, 0);
    if (type !== frameTypes.data) {
      const problem = findLengthProblem(type, length);
      if (problem !== null) return problem;
      if (this.#bufferedBytes < frameHeaderBytes + length) return null;
    }
    this.#bufferedBytes = 0;
    return this.#frame(this.#buffered, 0, length);
  }

  #frame(bytes: Uint8Array, at: number, length: number): string | null {
    const type = bytes[at] ?? 0;
    // The stream ID follows the type and the 3-byte length. IDs and codes have 6 bytes.
    const id = readUnsigned(bytes, at + 4, 6);
    if (type === frameTypes.data) {
      const problem = length === 0 ? "a data frame is empty" : this.#handler.dataBegins(id, length);
      this.#dataId = id;
      this.#dataLeft = length;
      return problem;
    }
    const start = at + frameHeaderBytes;
    const problem =
      findLengthProblem(type, length) ??
      this.#control(type, id, view(bytes, start, start + length));
    this.#isDone = this.#owner.isClosingOrClosed;
    return problem;
  }

  #control(type: number, id: number, payload: Uint8Array): string | null {
    const handler = this.#handler;
    switch (type) {
      case frameTypes.hello:
        return this.#hello(payload);
      case frameTypes.open: {
        const name = String.fromCharCode(...payload);
        return isProtocolName(name)
          ? handler.open(id, name)
          : "a stream's protocol name is not 1 to 64 printable ASCII characters";
      }
      case frameTypes.end:
        return handler.end(id);
      case frameTypes.reset:
        return handler.reset(id, readUnsigned(payload, 0, 6));
      case frameTypes.stop:
        return handler.stop(id, readUnsigned(payload, 0, 6));
      case frameTypes.streamLimit:
        return handler.streamLimit(id, readUnsigned(payload, 0, 6));
      case frameTypes.connectionLimit:
        return handler.connectionLimit(readUnsigned(payload, 0, 6));
      case frameTypes.streamCount:
        return handler.streamCount(readUnsigned(payload, 0, 6), readUnsigned(payload, 6, 6));
      case frameTypes.ping:
        return this.#owner.onPing(payload);
      case frameTypes.pong:
        this.#owner.onPong(payload);
        return null;
      default:
        this.#owner.onRemoteClose(readUnsigned(payload, 0, 6), decoder.decode(payload.subarray(6)));
        return null;
    }
  }

  #hello(payload: Uint8Array): string | null {
    const version = payload[0];
    if (version !== helloVersion)
      return `unsupported frame format version ${version} (expected ${helloVersion})`;
    return this.#owner.onHello({
      maxFrameBytes: readUnsigned(payload, 1, 4),
      streamWindowBytes: readUnsigned(payload, 5, 4),
      connectionWindowBytes: readUnsigned(payload, 9, 4),
      streams: readUnsigned(payload, 13, 4),
    });
  }
}

/** Like `subarray`, which is several times slower on the Buffers that sockets return. */
const view = (bytes: Uint8Array, from: number, to: number): Uint8Array =>
  new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from);

const payloadLength = (bytes: Uint8Array, at: number): number => readUnsigned(bytes, at + 1, 3);

/** Validates a frame's type and, except for data frames, its declared length. */
function findLengthProblem(type: number, length: number): string | null {
  if (type < frameTypes.hello || type > frameTypes.close) return `a frame has unknown type ${type}`;
  if (type === frameTypes.data) return null;
  const fixed = fixedLengths[type];
  if (fixed !== undefined)
    return length === fixed
      ? null
      : `a frame of type ${type} declares ${length} bytes (expected ${fixed})`;
  const min = type === frameTypes.close ? 6 : 1;
  if (length >= min && length <= maxControlPayloadBytes) return null;
  return `a frame of type ${type} declares ${length} bytes (expected ${min} to ${maxControlPayloadBytes})`;
}
