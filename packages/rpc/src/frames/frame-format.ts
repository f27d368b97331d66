import { readU32, writeU32 } from "@octopii/common";

/*
 * Frame layout. Integers are little-endian.
 *
 *   0  u32  length of the rest of the frame, at least 8
 *   4  u8   format version (high four bits) and frame type (low four bits)
 *   5  u8   flags
 *   6  u16  REQUEST, ONE_WAY: method name length. ERROR: gRPC status. CANCEL: reason. RESPONSE: 0
 *   8  u32  call ID, unique among the caller's pending calls on this stream; 0 in ONE_WAY
 *  12       REQUEST:  u32 remaining milliseconds, method name, metadata block if flagged, payload
 *           ONE_WAY:  method name, metadata block if flagged, payload
 *           RESPONSE: payload
 *           ERROR:    u16 message length, message (UTF-8), details (an optional CBOR map)
 *           CANCEL:   empty
 *           MESSAGE:  one message of a streaming call
 *           BATCH:    one or more messages, each preceded by its u32 length
 *           CREDIT:   u32 bytes that the peer may send in addition. With 0 bytes, a caller
 *                     announces a message that it holds back. The server replies with 0 bytes,
 *                     once per message, when the handler waits for it or has stopped reading.
 *           END:      empty; the caller has sent its last message
 *           FRAGMENT: empty. The call ID field counts the unframed bytes that follow the frame.
 *                     Together, those bytes form a second sequence of frames.
 *           GOAWAY:   empty, with call ID 0. The server is closing. It has responded to every
 *                     request that it ran, and runs no more.
 *           DRAINING: empty, with call ID 0. The server has started to close. Running calls
 *                     continue, and new calls need another connection. It precedes GOAWAY.
 *           PROGRESS: empty, with call ID 0. The server is receiving a long upload.
 *
 * A metadata block is a u16 length followed by entries: u8 key length, key, u16 value length and
 * value, in UTF-8.
 *
 * Types 13 and 14 are reserved. A receiver skips and counts
 * frames of unknown types, and responds with UNIMPLEMENTED to a request with an unknown flag. Later
 * releases can therefore extend version 1 compatibly.
 */

/** The protocol name of RPC streams, including the framing version. */
export const rpcProtocol = "octopii/rpc/1";

/** The method that a server responds to without a handler, to show that it is running. */
export const pingMethod = "octopii.ping";

/** The codes used to reset an RPC stream. They are part of the wire format. */
export const rpcStreamCodes = {
  /** No error: the endpoint has closed. */
  closed: 0,
  /** A frame was malformed. */
  malformedFrame: 1,
  /** A frame exceeded the receiver's `maxFrameBytes`. */
  frameTooLarge: 2,
  /** A frame had an unknown format version. */
  unsupportedVersion: 3,
  /** The connection has reached the receiver's limit on streams. */
  tooManyStreams: 4,
  /** The sender held memory for too long while the receiver had reached `maxMemoryBytes`. */
  tooSlow: 5,
  /** The sender exceeded its credit, or granted more than the receiver accepts. */
  flowControl: 6,
} as const;

export const formatVersion = 1;

export const frameTypes = {
  request: 1,
  oneWay: 2,
  response: 3,
  error: 4,
  cancel: 5,
  message: 6,
  batch: 7,
  credit: 8,
  end: 9,
  fragment: 10,
  goAway: 11,
  draining: 12,
  progress: 15,
} as const;

export const frameFlags = {
  /** REQUEST, ONE_WAY: a metadata block follows the method name. */
  metadata: 1,
  /** ERROR: the handler did not run, or reported that it had no effect. */
  notExecuted: 2,
  /** REQUEST: opens a streaming call, which a RESPONSE or ERROR ends. */
  stream: 4,
  /**
   * MESSAGE, BATCH: the sender accepts credit up to `maxStreamWindowBytes`. A sender without this
   * flag resets the stream at more than `streamWindowBytes`. A receiver may ignore it.
   */
  growable: 8,
} as const;

export const cancelReasons = {
  caller: 0,
  deadline: 1,
  closed: 2,
} as const;

/** The size of the length field. */
export const lengthBytes = 4;
/** The size of the header after the length field. */
export const headerBytes = 8;
/** The size of a REQUEST's remaining-time field. */
export const timeoutFieldBytes = 4;

/** The remaining time of a streaming call without a deadline. */
export const noTimeout = 0xffff_ffff;
/** The initial credit of each direction of a streaming call. */
export const streamWindowBytes = 262_144;
/** The most credit that a sender accepts once it has set the flag `growable`. */
export const maxStreamWindowBytes = 67_108_864;
/** The credit that a MESSAGE or BATCH costs in addition to its body. It bounds tiny frames. */
export const frameCostBytes = 256;

export const noBytes: Uint8Array = new Uint8Array(0);

export function readUint16(bytes: Uint8Array, offset: number): number {
  return (bytes[offset] ?? 0) | ((bytes[offset + 1] ?? 0) << 8);
}

const creditBytes = 4;

/** Whether a frame type is MESSAGE, BATCH, CREDIT or END. */
export function isStreamFrame(type: number): boolean {
  return type >= frameTypes.message && type <= frameTypes.end;
}

export function encodeCredit(bytes: number): Uint8Array {
  const body = new Uint8Array(creditBytes);
  writeU32(body, 0, bytes);
  return body;
}

/** Whether `body` is well-formed for a frame of a streaming call. */
export function isValidStreamBody(type: number, body: Uint8Array): boolean {
  if (type === frameTypes.credit) return body.length === creditBytes;
  if (type !== frameTypes.batch) return true;
  let offset = 0;
  while (offset + lengthBytes <= body.length) offset += lengthBytes + readU32(body, offset);
  return offset > 0 && offset === body.length;
}
