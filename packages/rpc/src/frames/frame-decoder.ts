import { copyToOwnBuffer, FrameReader, freeBytes, minFreedBytes, readU32 } from "@octopii/common";
import { markShared } from "../io/shared-buffer.ts";
import {
  formatVersion,
  frameTypes,
  headerBytes,
  lengthBytes,
  readUint16,
  rpcStreamCodes,
} from "./frame-format.ts";

/** A payload of 64 KiB with its headers. */
const preallocateBytes = 66_560;

/** Receives the frames of a {@link FrameDecoder}. */
export interface FrameSink {
  /**
   * Handles a frame whose body is `bytes[start, end)`. The sink may retain views of it. The
   * buffer of a frame of at least `minFreedBytes` holds nothing else. A buffer that holds several
   * frames cannot be transferred, which would empty the others. Must not throw.
   * @param extra - The header's type-specific field.
   * @returns null, or a problem, which stops the decoder permanently.
   */
  onFrame(
    type: number,
    flags: number,
    extra: number,
    callId: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): FrameProblem | null;
}

/** A protocol violation that aborts the stream. */
export interface FrameProblem {
  /** One of `rpcStreamCodes`. */
  readonly code: number;
  /** A description for logs and errors. */
  readonly reason: string;
}

/** Splits a byte stream into RPC frames, decodes their headers and passes them to a sink. */
export class FrameDecoder {
  readonly #reader: FrameReader;
  readonly #sink: FrameSink;
  #problem: FrameProblem | null = null;
  readonly #isNested: boolean;
  /** Decodes the frames that arrive in fragments. */
  #nested: FrameDecoder | null = null;
  /** The bytes of the current fragment that have not arrived yet. */
  #fragmentBytes = 0;
  /** Whether the sink has received a view of the current chunk. */
  #isChunkLent = false;

  constructor(maxFrameBytes: number, sink: FrameSink, isNested = false) {
    this.#isNested = isNested;
    // If the announced length were allocated at once, a peer could reserve `maxFrameBytes` by
    // sending four bytes. Beyond `preallocateBytes`, the buffer grows only as data arrives.
    this.#reader = new FrameReader(maxFrameBytes, {
      minFrameBytes: headerBytes,
      maxPreallocateBytes: preallocateBytes,
    });
    this.#sink = sink;
  }

  /** The bytes received of an incomplete frame. */
  get bufferedBytes(): number {
    return this.#reader.bufferedBytes + (this.#nested?.bufferedBytes ?? 0);
  }

  /** The memory allocated for an incomplete frame. */
  get allocatedBytes(): number {
    return this.#reader.allocatedBytes + (this.#nested?.allocatedBytes ?? 0);
  }

  /** Discards the incomplete frame and returns its call ID, or null if its header is incomplete. */
  skipFrame(): number | null {
    const reader = this.#reader;
    if (this.#nested !== null && this.#nested.allocatedBytes > reader.allocatedBytes)
      return this.#nested.skipFrame();
    // The call ID is at offset 4, after the version and type, the flags and the `extra` field.
    return reader.bufferedBytes < lengthBytes + headerBytes ? null : readU32(reader.skip(), 4);
  }

  /**
   * Decodes the next chunk. The decoder and the sink own the chunk from now on, and the decoder
   * frees it if the sink has received only copies.
   * @returns null, or the reason why the stream is invalid. Later calls return the same reason.
   */
  push(chunk: Uint8Array): FrameProblem | null {
    const reader = this.#reader;
    reader.push(chunk, false);
    this.#isChunkLent = false;
    while (this.#problem === null) {
      if (this.#fragmentBytes > 0) this.#readFragment();
      if (this.#problem !== null || !reader.next()) break;
      this.#emit(reader.bytes, reader.start, reader.end);
    }
    if (reader.invalidLength !== null) this.#problem ??= this.#describeLength(reader.invalidLength);
    if (!this.#isChunkLent && !this.#isNested) freeBytes(chunk);
    return this.#problem;
  }

  #readFragment(): void {
    const bytes = this.#reader.take(this.#fragmentBytes);
    this.#fragmentBytes -= bytes.length;
    this.#nested ??= new FrameDecoder(this.#reader.maxFrameBytes, this.#sink, true);
    this.#problem = this.#nested.push(bytes);
    this.#isChunkLent ||= this.#nested.#isChunkLent;
  }

  #describeLength(length: number): FrameProblem {
    if (length < headerBytes) {
      const reason = `A frame of ${length} bytes is shorter than its header of ${headerBytes}.`;
      return { code: rpcStreamCodes.malformedFrame, reason };
    }
    const reason = `A frame of ${length} bytes exceeds the limit of ${this.#reader.maxFrameBytes}. Set the same maxFrameBytes on both ends.`;
    return { code: rpcStreamCodes.frameTooLarge, reason };
  }

  #emit(bytes: Uint8Array, start: number, end: number): void {
    const kind = bytes[start] ?? 0;
    const version = kind >> 4;
    if (version !== formatVersion) {
      const reason = `Unsupported frame format version ${version}; expected ${formatVersion}. Upgrade the older endpoint.`;
      this.#problem = { code: rpcStreamCodes.unsupportedVersion, reason };
      return;
    }
    const flags = bytes[start + 1] ?? 0;
    const extra = readUint16(bytes, start + 2);
    const callId = readU32(bytes, start + 4);
    const type = kind & 0x0f;
    if (type === frameTypes.fragment) {
      // In a FRAGMENT, this field counts the bytes that follow the frame. They are a piece of a
      // large frame, which `#nested` reassembles while small frames arrive between the pieces.
      this.#fragmentBytes = callId;
      if (this.#isNested)
        this.#problem = { code: rpcStreamCodes.malformedFrame, reason: "Fragments are nested." };
      return;
    }
    // Growing a buffer copies it. This peer has really sent a frame of this size, and not only
    // announced it, so its next frame may allocate up to twice as much at once.
    if (this.#isNested)
      this.#reader.maxPreallocateBytes = Math.max(preallocateBytes, 2 * (end - start));
    const isView = !this.#reader.isFrameOwned;
    const isShared = isView && bytes.buffer.byteLength > lengthBytes + end - start;
    if (isShared && end - start >= minFreedBytes) {
      const body = copyToOwnBuffer(bytes.subarray(start + headerBytes, end));
      this.#problem = this.#sink.onFrame(type, flags, extra, callId, body, 0, body.length);
      return;
    }
    // The sink keeps nothing of a CREDIT, which often shares its chunk with a part of a message.
    if (isView && !this.#isChunkLent && type !== frameTypes.credit) {
      this.#isChunkLent = true;
      if (isShared) markShared(bytes.buffer);
    }
    this.#problem = this.#sink.onFrame(type, flags, extra, callId, bytes, start + headerBytes, end);
  }
}
