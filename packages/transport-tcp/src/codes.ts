import { sharedCodes } from "@octopii/transport-common";

/**
 * The transport's own close and stream codes. They lie above the application range of 0 to 2^32-1.
 * Codes that the QUIC transport also has have the same values.
 */
export const tcpCodes: {
  /** The closing side rejected the other's identity. */
  readonly identityRejected: number;
  /** The peer violated the `octopii-tcp/1` protocol. */
  readonly protocolViolation: number;
  /** The stream was rejected because `onStream` is not set. */
  readonly streamRejected: number;
  /** The closing side closed its transport or listener. */
  readonly transportClosed: number;
  /** Local only: the TCP or TLS connection failed. */
  readonly connectionLost: number;
  /** The idle timeout or the handshake timeout expired. */
  readonly idleTimeout: number;
  /** Local only: an internal error of the transport. */
  readonly failure: number;
} = { ...sharedCodes, connectionLost: 2 ** 32 + 5, failure: 2 ** 32 + 7 };
