import { type FrameFormat, maxReasonBytes, type ReceiveLimits } from "@octopii/transport-common";

/**
 * The `octopii-tcp/1` protocol sends frames back to back on the TLS stream. Each frame starts with
 * a 10-byte header: the type (1 byte), the payload length (3 bytes) and the stream ID (6 bytes, 0
 * for frames about the connection). Numbers are big-endian.
 *
 * Stream IDs follow RFC 9000 §2.1: bit 0 is the initiator (0 for the dialer), bit 1 is set for
 * unidirectional streams, and the remaining bits count the streams.
 */
export const frameHeaderBytes = 10;

export const frameTypes = {
  /** The first frame from each side. It confirms the peer's identity and announces the limits. */
  hello: 1,
  /** Opens a stream. Carries the protocol name. The IDs of each kind must be consecutive. */
  open: 2,
  data: 3,
  /** Ends the sender's direction of a stream. */
  end: 4,
  /** Aborts the sender's direction, also in response to a stop. Carries a code. */
  reset: 5,
  /** The sender has stopped reading a stream. Carries a code. */
  stop: 6,
  /** The total number of bytes that the recipient may send on a stream. */
  streamLimit: 7,
  /** The total number of bytes that the recipient may send on all streams. */
  connectionLimit: 8,
  /** The total number of streams of each kind that the recipient may open. */
  streamCount: 9,
  /** Requests a pong with the same eight bytes. */
  ping: 10,
  pong: 11,
  /** The last frame from a side. Carries a code and a reason. */
  close: 12,
} as const;

/** The version in the hello frame. It covers the format details that the ALPN name does not. */
export const helloVersion = 1;
/** The longest payload of a control frame. A longer one is rejected before anything is buffered. */
export const maxControlPayloadBytes = 1_024;

const codeBytes = 6;
const tokenBytes = 8;
const helloBytes = 1 + 4 * 4;
const encoder = new TextEncoder();

/** The limits that a side announces in its first frame. */
export interface Hello extends ReceiveLimits {
  /** The initial number of streams of each kind that the recipient may open. */
  readonly streams: number;
}

/** Writes an unsigned 48-bit integer. */
function writeUnsigned48(out: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  out[at] = high >>> 8;
  out[at + 1] = high;
  out[at + 2] = value >>> 24;
  out[at + 3] = value >>> 16;
  out[at + 4] = value >>> 8;
  out[at + 5] = value;
}

/** Reads an unsigned integer of up to six bytes. The caller must check the length. */
export function readUnsigned(bytes: Uint8Array, at: number, count: number): number {
  let value = 0;
  for (let i = at; i < at + count; i += 1) value = value * 256 + (bytes[i] as number);
  return value;
}

/** Encodes the header of a frame whose payload has `length` bytes, followed by `room` zeros. */
export function encodeHeader(type: number, id: number, length: number, room = 0): Uint8Array {
  const out = new Uint8Array(frameHeaderBytes + room);
  out[0] = type;
  out[1] = length >>> 16;
  out[2] = length >>> 8;
  out[3] = length;
  writeUnsigned48(out, 4, id);
  return out;
}

const frame = (type: number, id: number, payloadBytes: number): Uint8Array =>
  encodeHeader(type, id, payloadBytes, payloadBytes);

/** Encodes a frame whose payload is one or two 48-bit integers. */
function numbers(type: number, id: number, ...values: readonly number[]): Uint8Array {
  const out = frame(type, id, values.length * codeBytes);
  for (const [i, value] of values.entries())
    writeUnsigned48(out, frameHeaderBytes + i * codeBytes, value);
  return out;
}

export function encodeHello(hello: Hello): Uint8Array {
  const out = frame(frameTypes.hello, 0, helloBytes);
  out[frameHeaderBytes] = helloVersion;
  const view = new DataView(out.buffer);
  const values = [
    hello.maxFrameBytes,
    hello.streamWindowBytes,
    hello.connectionWindowBytes,
    hello.streams,
  ];
  for (const [i, value] of values.entries()) view.setUint32(frameHeaderBytes + 1 + i * 4, value);
  return out;
}

/** @param protocol - a name that has already been validated. */
export function encodeOpen(id: number, protocol: string): Uint8Array {
  const out = frame(frameTypes.open, id, protocol.length);
  for (let i = 0; i < protocol.length; i += 1) out[frameHeaderBytes + i] = protocol.charCodeAt(i);
  return out;
}

function encodeProbe(type: number, token: Uint8Array): Uint8Array {
  const out = frame(type, 0, tokenBytes);
  out.set(token.subarray(0, tokenBytes), frameHeaderBytes);
  return out;
}

/** @param token - eight bytes. */
export const encodePing = (token: Uint8Array): Uint8Array => encodeProbe(frameTypes.ping, token);
/** @param token - the token of the ping. */
export const encodePong = (token: Uint8Array): Uint8Array => encodeProbe(frameTypes.pong, token);

/** @param reason - at most {@link maxReasonBytes} bytes in UTF-8. */
export function encodeClose(code: number, reason: string): Uint8Array {
  const reasonBytes = encoder.encode(reason).subarray(0, maxReasonBytes);
  const out = frame(frameTypes.close, 0, codeBytes + reasonBytes.length);
  writeUnsigned48(out, frameHeaderBytes, code);
  out.set(reasonBytes, frameHeaderBytes + codeBytes);
  return out;
}

/** The frames that the multiplexer sends. */
export const frameFormat: FrameFormat<Uint8Array> = {
  headerBytes: frameHeaderBytes,
  // Several TLS records, to amortize the cost of the call.
  maxWriteBytes: 128 * 1024,
  open: encodeOpen,
  data: (id, length) => encodeHeader(frameTypes.data, id, length),
  end: (id) => encodeHeader(frameTypes.end, id, 0),
  reset: (id, code) => numbers(frameTypes.reset, id, code),
  stop: (id, code) => numbers(frameTypes.stop, id, code),
  streamLimit: (id, limit) => numbers(frameTypes.streamLimit, id, limit),
  connectionLimit: (limit) => numbers(frameTypes.connectionLimit, 0, limit),
  streamCount: (bidirectional, unidirectional) =>
    numbers(frameTypes.streamCount, 0, bidirectional, unidirectional),
};
