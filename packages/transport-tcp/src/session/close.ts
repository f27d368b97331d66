import type { ConnectionClose } from "@octopii/interfaces";
import { createDialError, type ErrorDetails } from "@octopii/transport-common";
import { tcpCodes } from "../codes.js";
import type { TlsFailure } from "../dependencies.js";
import { TcpTransportError, type TcpTransportErrorCode } from "../errors.js";
import { createError } from "./create-error.js";

/** Describes a connection whose socket closed without a close frame. */
export function toSocketClose(failure: TlsFailure | null): ConnectionClose {
  const code = failure?.isIdentityRejected ? tcpCodes.identityRejected : tcpCodes.connectionLost;
  const reason = failure?.message ?? "the peer ended the connection without a close frame";
  return { by: "error", code, reason };
}

/**
 * Creates the error for a dial whose connection closed before it opened.
 * @param failure - the socket's error, if that was the cause.
 */
export function toDialError(
  address: string,
  close: ConnectionClose,
  failure: TlsFailure | null,
): Error {
  return createDialError(createError, address, close, (details) =>
    failure === null ? null : toSocketError(address, failure, details),
  );
}

const unreachable = [
  "ECONNREFUSED",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "EADDRNOTAVAIL",
  "EHOSTDOWN",
  "EACCES",
  "EPERM",
  "EINVAL",
];

function toSocketError(
  address: string,
  failure: TlsFailure,
  details: ErrorDetails,
): TcpTransportError {
  const make = (code: TcpTransportErrorCode, message: string): TcpTransportError =>
    new TcpTransportError(code, message, { cause: failure.cause, details });
  if (unreachable.includes(failure.code)) {
    const message = `Cannot connect to ${address}: ${failure.message}. Check that an Octopii node or server is listening there and that the host is reachable.`;
    return make("OCTOPII_TCP_CONNECT_REFUSED", message);
  }
  if (failure.code === "ETIMEDOUT")
    return make("OCTOPII_TCP_CONNECT_TIMEOUT", `Connecting to ${address} timed out (ETIMEDOUT).`);
  return make(
    "OCTOPII_TCP_HANDSHAKE_FAILED",
    `The handshake with ${address} failed: ${failure.message}.`,
  );
}
