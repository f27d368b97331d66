import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
} from "@octopii/interfaces";

/**
 * The codes of {@link TcpTransportError}, each prefixed with `OCTOPII_TCP_`:
 * - `INVALID_CREDENTIALS`: the certificate, key or authorities are unusable.
 * - `INVALID_ADDRESS`: an address is not `host:port`, or a dialed host is a wildcard.
 * - `UNRESOLVED_ADDRESS`: a host name does not resolve.
 * - `ADDRESS_IN_USE`: another socket is bound to the address.
 * - `ADDRESS_UNUSABLE`: binding to the address failed for another reason.
 * - `CONNECT_REFUSED`: the connection was refused, or the host is unreachable.
 * - `CONNECT_TIMEOUT`: the peer did not respond in time.
 * - `PEER_REJECTED`: one side rejected the other's identity. See `details.rejection`.
 * - `HANDSHAKE_FAILED`: TLS failed for another reason, such as a version or ALPN mismatch.
 * - `CONNECTION_CLOSED`: the connection is closed, or closed during the handshake.
 * - `CONNECTION_LIMIT`: `maxConnections` outgoing connections are already open.
 * - `TRANSPORT_CLOSED`: the transport is closed.
 * - `STREAM_LIMIT`: `maxWaitingStreams` streams are already waiting for credit.
 * - `STREAM_CLOSED`: the stream's sending direction is closed.
 * - `BUFFER_FULL`: the caller kept writing after `write()` returned false.
 */
export type TcpTransportErrorCode =
  | "OCTOPII_TCP_INVALID_CREDENTIALS"
  | "OCTOPII_TCP_INVALID_ADDRESS"
  | "OCTOPII_TCP_UNRESOLVED_ADDRESS"
  | "OCTOPII_TCP_ADDRESS_IN_USE"
  | "OCTOPII_TCP_ADDRESS_UNUSABLE"
  | "OCTOPII_TCP_CONNECT_REFUSED"
  | "OCTOPII_TCP_CONNECT_TIMEOUT"
  | "OCTOPII_TCP_PEER_REJECTED"
  | "OCTOPII_TCP_HANDSHAKE_FAILED"
  | "OCTOPII_TCP_CONNECTION_CLOSED"
  | "OCTOPII_TCP_CONNECTION_LIMIT"
  | "OCTOPII_TCP_TRANSPORT_CLOSED"
  | "OCTOPII_TCP_STREAM_LIMIT"
  | "OCTOPII_TCP_STREAM_CLOSED"
  | "OCTOPII_TCP_BUFFER_FULL";

/** Constructor options of {@link TcpTransportError}. */
export type TcpTransportErrorOptions = Pick<CodedErrorOptions, "cause" | "details">;

/** An error of the TCP transport. Test for it with {@link isTcpTransportError}. */
export interface TcpTransportError extends CodedError {
  readonly code: TcpTransportErrorCode;
  /** Structured data, such as the address or the peer's close code. */
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link TcpTransportError}. */
export const TcpTransportError: CodedErrorClass<TcpTransportError> = defineError(
  "TcpTransportError",
  { details: {} },
);

/**
 * Tests for a {@link TcpTransportError}, optionally with a given code. Works across package copies.
 */
export const isTcpTransportError: CodedErrorGuard<TcpTransportError> = defineErrorGuard({
  codePrefix: "OCTOPII_TCP_",
});
