import type { ServerHttp2Stream } from "node:http2";
import { getErrorMessage } from "@octopii/common";
import { createUnimplementedError } from "./errors.js";
import type { Message, MessageName } from "./messages.js";
import { decodeProtobuf, encodeProtobuf } from "./protobuf.js";
import type { Wire } from "./server-call.js";
import { Code, GrpcError } from "./service.js";

/** Each gRPC message starts with a compression flag (1 byte) and its length (4 bytes). */
const prefixBytes = 5;
const responseHeaders = { ":status": 200, "content-type": "application/grpc" };

/** gRPC on one HTTP/2 stream. */
export class GrpcWire implements Wire {
  readonly input: ServerHttp2Stream;
  readonly output: ServerHttp2Stream;
  readonly #maxMessageBytes: number;
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;
  #neededBytes = prefixBytes;

  constructor(stream: ServerHttp2Stream, maxMessageBytes: number) {
    this.#maxMessageBytes = maxMessageBytes;
    this.input = stream;
    this.output = stream;
  }

  split(chunk: Buffer): Buffer[] {
    this.#chunks.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes < this.#neededBytes) return [];
    let rest = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    const requests: Buffer[] = [];
    for (;;) {
      this.#neededBytes =
        prefixBytes + (rest.length < prefixBytes ? 0 : readLength(rest, this.#maxMessageBytes));
      if (rest.length < this.#neededBytes) break;
      requests.push(rest.subarray(prefixBytes, this.#neededBytes));
      rest = rest.subarray(this.#neededBytes);
    }
    this.#chunks = rest.length === 0 ? [] : [rest];
    this.#bufferedBytes = rest.length;
    return requests;
  }

  flush(isRequired: boolean): Buffer[] {
    if (!isRequired && this.#bufferedBytes === 0) return [];
    throw new GrpcError(Code.internal, "grpc: the request ended before a complete message");
  }

  decode(type: MessageName, bytes: Buffer): Message {
    try {
      return decodeProtobuf(type, bytes);
    } catch (error) {
      if (error instanceof GrpcError) throw error;
      const message = `grpc: error unmarshalling request: ${getErrorMessage(error)}`;
      throw new GrpcError(Code.internal, message);
    }
  }

  encode(type: MessageName, message: object): Uint8Array {
    return encodeProtobuf(type, message);
  }

  /**
   * Puts one length prefix before all parts. Protobuf decodes concatenated messages as a single
   * message whose repeated fields are joined, so the parts need no re-encoding.
   */
  frame(parts: readonly Uint8Array[]): Uint8Array[] {
    if (!this.output.headersSent) this.output.respond(responseHeaders, { waitForTrailers: true });
    const prefix = Buffer.allocUnsafe(prefixBytes);
    prefix[0] = 0;
    prefix.writeUInt32BE(
      parts.reduce((sum, { length }) => sum + length, 0),
      1,
    );
    return [prefix, ...parts];
  }

  end(error: GrpcError | undefined, last?: Uint8Array): void {
    const stream = this.output;
    if (stream.closed || stream.destroyed) return;
    const status = error
      ? { "grpc-status": error.code, "grpc-message": escapeStatus(error.message) }
      : { "grpc-status": 0 };
    if (!stream.headersSent) stream.respond({ ...responseHeaders, ...status }, { endStream: true });
    else stream.once("wantTrailers", () => stream.sendTrailers(status)).end(last);
  }
}

function readLength(prefix: Buffer, maxMessageBytes: number): number {
  if (prefix[0] !== 0) throw createUnimplementedError("compressed messages");
  const length = prefix.readUInt32BE(1);
  if (length <= maxMessageBytes) return length;
  const message = `grpc: received message larger than max (${length} vs. ${maxMessageBytes})`;
  throw new GrpcError(Code.resourceExhausted, message);
}

/** Percent-encodes a message, as gRPC requires for the `grpc-message` header. */
const escapeStatus = (message: string): string =>
  Buffer.from(message.slice(0, 1_000))
    .toString("latin1")
    .replace(/[^ -$&-~]/g, (byte) => `%${Buffer.from(byte, "latin1").toString("hex")}`);
