import { sharedCodes } from "@octopii/transport-common";

/**
 * The transport's own close and stream codes. They lie above the application range of 0 to 2^32-1.
 * On the wire, all codes are QUIC application error codes (RFC 9000 §20.2).
 */
export const quicCodes: {
  /** The closing side rejected the other's identity, in `identify` or with a TLS alert. */
  readonly identityRejected: number;
  /** The peer violated the `octopii/1` protocol. */
  readonly protocolViolation: number;
  /** The stream was rejected because `onStream` is not set. */
  readonly streamRejected: number;
  /** The closing side closed its whole transport. */
  readonly transportClosed: number;
  /** Local only: the peer no longer knows the connection. */
  readonly statelessReset: number;
  /** The idle timeout or the handshake timeout expired. */
  readonly idleTimeout: number;
  /** Local only: the connection was aborted without a code. */
  readonly engineFailure: number;
} = { ...sharedCodes, statelessReset: 2 ** 32 + 5, engineFailure: 2 ** 32 + 7 };
