import type { ConnectionClose } from "@octopii/interfaces";

/**
 * The transports' own close and stream codes. They lie above the application range of 0 to 2^32-1.
 * In QUIC, all codes are application error codes on the wire (RFC 9000 §20.2).
 */
export const transportCodes = {
  /** The closing side rejected the other's identity, in `identify` or with a TLS alert. */
  identityRejected: 0x1_0000_0001,
  protocolViolation: 0x1_0000_0002,
  /** The stream was rejected because `onStream` is not set. */
  streamRejected: 0x1_0000_0003,
  /** The closing side closed its transport or listener. */
  transportClosed: 0x1_0000_0004,
  /** Local only: the socket failed, or the peer sent a stateless reset. */
  connectionLost: 0x1_0000_0005,
  /** The idle timeout or the handshake timeout expired. */
  idleTimeout: 0x1_0000_0006,
  /** Local only: an internal error of the transport. */
  failure: 0x1_0000_0007,
  /** QUIC only: `findRefusal` refused the peer. A later dial may succeed. */
  peerRefused: 0x1_0000_0008,
} as const;

/** The largest code available to applications. */
export const maxApplicationCode: number = 2 ** 32 - 1;

/** The longest close reason in UTF-8. It must fit in one QUIC packet or TCP control frame. */
export const maxReasonBytes = 512;

/** @throws RangeError if `code` is outside the range available to applications. */
export function validateApplicationCode(code: number): void {
  if (Number.isInteger(code) && code >= 0 && code <= maxApplicationCode) return;
  throw new RangeError(
    `A close or stream code must be an integer from 0 to ${maxApplicationCode}, but got ${code}.`,
  );
}

/** Classifies a close received from the peer as deliberate (`remote`) or as an `error`. */
export function toRemoteClose(code: number, reason: string): ConnectionClose {
  const isDeliberate = code <= maxApplicationCode || code === transportCodes.transportClosed;
  return { by: isDeliberate ? "remote" : "error", code, reason };
}

/** Truncates `reason` to {@link maxReasonBytes} without splitting a character. */
export function truncateReason(reason: string): string {
  // `encodeInto` writes only whole characters.
  return reason.slice(0, new TextEncoder().encodeInto(reason, new Uint8Array(maxReasonBytes)).read);
}
