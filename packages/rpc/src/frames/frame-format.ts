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
 *
 * A metadata block is a u16 length followed by entries: u8 key length, key, u16 value length and
 * value, in UTF-8.
 *
 * Types 6 to 15 are reserved for streaming calls and graceful shutdown. A receiver skips and counts
 * frames of unknown types, and responds with UNIMPLEMENTED to a request with an unknown flag. Later
 * releases can therefore extend version 1 compatibly.
 */

/** The protocol name of RPC streams, including the framing version. */
export const rpcProtocol = "octopii/rpc/1";

/** The codes used to reset an RPC stream. They are part of the wire format. */
export const rpcStreamCodes: Readonly<{
  /** No error: the endpoint has closed. */
  closed: 0;
  /** A frame was malformed. */
  malformedFrame: 1;
  /** A frame exceeded the receiver's `maxFrameBytes`. */
  frameTooLarge: 2;
  /** A frame had an unknown format version. */
  unsupportedVersion: 3;
  /** The connection has reached the receiver's `maxInboundStreams`. */
  tooManyStreams: 4;
  /** The sender held memory for too long while the receiver had reached `maxMemoryBytes`. */
  tooSlow: 5;
}> = Object.freeze({
  closed: 0,
  malformedFrame: 1,
  frameTooLarge: 2,
  unsupportedVersion: 3,
  tooManyStreams: 4,
  tooSlow: 5,
});

export const formatVersion = 1;

export const frameTypes: Readonly<{ request: 1; oneWay: 2; response: 3; error: 4; cancel: 5 }> =
  Object.freeze({
    request: 1,
    oneWay: 2,
    response: 3,
    error: 4,
    cancel: 5,
  });

export const frameFlags: Readonly<{ metadata: 1; notExecuted: 2 }> = Object.freeze({
  /** REQUEST, ONE_WAY: a metadata block follows the method name. */
  metadata: 1,
  /** ERROR: the handler did not run, or reported that it had no effect. */
  notExecuted: 2,
});

export const cancelReasons: Readonly<{ caller: 0; deadline: 1; closed: 2 }> = Object.freeze({
  caller: 0,
  deadline: 1,
  closed: 2,
});

/** The size of the length field. */
export const lengthBytes = 4;
/** The size of the header after the length field. */
export const headerBytes = 8;
/** The size of a REQUEST's remaining-time field. */
export const timeoutFieldBytes = 4;

export const noBytes: Uint8Array = new Uint8Array(0);

export function readUint16(bytes: Uint8Array, offset: number): number {
  return (bytes[offset] ?? 0) | ((bytes[offset + 1] ?? 0) << 8);
}
