import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
} from "@octopii/interfaces";

/**
 * The codes of {@link QuicTransportError}, each prefixed with `OCTOPII_QUIC_`:
 * - `UNAVAILABLE`: the native QUIC engine does not load on this platform.
 * - `INVALID_CREDENTIALS`: the certificate, key or authorities are unusable.
 * - `INVALID_ADDRESS`: an address is not `host:port`, or a dialed host is a wildcard.
 * - `UNRESOLVED_ADDRESS`: a host name does not resolve.
 * - `ADDRESS_IN_USE`: another socket is bound to the address.
 * - `ADDRESS_UNUSABLE`: binding to the address failed for another reason.
 * - `CONNECT_TIMEOUT`: the peer did not respond in time.
 * - `PEER_REJECTED`: one side rejected the other's identity. See `details.rejection`.
 * - `HANDSHAKE_FAILED`: the handshake failed for another reason, such as an ALPN mismatch.
 * - `CONNECTION_CLOSED`: the connection is closed, or closed during the handshake.
 * - `CONNECTION_LIMIT`: `maxConnections` outgoing connections are already open.
 * - `TRANSPORT_CLOSED`: the transport is closed.
 * - `STREAM_LIMIT`: `maxWaitingStreams` streams are already waiting for credit.
 * - `STREAM_CLOSED`: the stream's sending direction is closed.
 * - `BUFFER_FULL`: the caller kept writing after `write()` returned false.
 */
export type QuicTransportErrorCode =
  | "OCTOPII_QUIC_UNAVAILABLE"
  | "OCTOPII_QUIC_INVALID_CREDENTIALS"
  | "OCTOPII_QUIC_INVALID_ADDRESS"
  | "OCTOPII_QUIC_UNRESOLVED_ADDRESS"
  | "OCTOPII_QUIC_ADDRESS_IN_USE"
  | "OCTOPII_QUIC_ADDRESS_UNUSABLE"
  | "OCTOPII_QUIC_CONNECT_TIMEOUT"
  | "OCTOPII_QUIC_PEER_REJECTED"
  | "OCTOPII_QUIC_HANDSHAKE_FAILED"
  | "OCTOPII_QUIC_CONNECTION_CLOSED"
  | "OCTOPII_QUIC_CONNECTION_LIMIT"
  | "OCTOPII_QUIC_TRANSPORT_CLOSED"
  | "OCTOPII_QUIC_STREAM_LIMIT"
  | "OCTOPII_QUIC_STREAM_CLOSED"
  | "OCTOPII_QUIC_BUFFER_FULL";

/** Constructor options of {@link QuicTransportError}. */
export type QuicTransportErrorOptions = Pick<CodedErrorOptions, "cause" | "details">;

/** An error of the QUIC transport. Test for it with {@link isQuicTransportError}. */
export interface QuicTransportError extends CodedError {
  readonly code: QuicTransportErrorCode;
  /** Structured data, such as the address or the peer's close code. */
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link QuicTransportError}. */
export const QuicTransportError: CodedErrorClass<QuicTransportError> = defineError(
  "QuicTransportError",
  { details: {} },
);

/**
 * Tests for a {@link QuicTransportError}, optionally with a given code. Works across package
 * copies.
 */
export const isQuicTransportError: CodedErrorGuard<QuicTransportError> = defineErrorGuard({
  codePrefix: "OCTOPII_QUIC_",
});
