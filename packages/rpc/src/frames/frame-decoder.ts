import { FrameReader, readU32 } from "@octopii/common";
import {
  formatVersion,
  headerBytes,
  lengthBytes,
  readUint16,
  rpcStreamCodes,
} from "./frame-format.js";

/** Receives the frames of a {@link FrameDecoder}. */
export interface FrameSink {
  /**
   * Handles a frame whose body is `bytes[start, end)`. The sink may retain views of it. Must not
   * throw.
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

  constructor(maxFrameBytes: number, sink: FrameSink) {
    // A peer must not be able to reserve much memory just by announcing a large frame.
    this.#reader = new FrameReader(maxFrameBytes, {
      minFrameBytes: headerBytes,
      maxPreallocateBytes: 65_536,
    });
    this.#sink = sink;
  }

  /** The bytes received of an incomplete frame. */
  get bufferedBytes(): number {
    return this.#reader.bufferedBytes;
  }

  /** The memory allocated for an incomplete frame. */
  get allocatedBytes(): number {
    return this.#reader.allocatedBytes;
  }

  /** Discards the incomplete frame and returns its call ID, or null if its header is incomplete. */
  skipFrame(): number | null {
    return this.bufferedBytes < lengthBytes + headerBytes ? null : readU32(this.#reader.skip(), 4);
  }

  /**
   * Decodes the next chunk. The decoder and the sink own the chunk from now on.
   * @returns null, or the reason why the stream is invalid. Later calls return the same reason.
   */
  push(chunk: Uint8Array): FrameProblem | null {
    const reader = this.#reader;
    reader.push(chunk);
    while (this.#problem === null && reader.next())
      this.#emit(reader.bytes, reader.start, reader.end);
    if (reader.invalidLength !== null) this.#problem ??= this.#describeLength(reader.invalidLength);
    return this.#problem;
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
    this.#problem = this.#sink.onFrame(
      kind & 0x0f,
      flags,
      extra,
      callId,
      bytes,
      start + headerBytes,
      end,
    );
  }
}
