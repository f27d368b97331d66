import { TransportError } from "@octopii/common";
import type { ConnectionClose } from "@octopii/interfaces";
import { createDialError, transportCodes } from "@octopii/transport-common";
import type { TlsFailure } from "../dependencies.js";

/** Describes a connection whose socket closed without a close frame. */
export function toSocketClose(failure: TlsFailure | null): ConnectionClose {
  const code = failure?.isIdentityRejected
    ? transportCodes.identityRejected
    : transportCodes.connectionLost;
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
  if (failure === null) return createDialError(address, close);
  const options = { cause: failure.cause, details: { address } };
  if (unreachable.includes(failure.code)) {
    const message = `Cannot connect to ${address}: ${failure.message}. Check that an Octopii node or server is listening there and that the host is reachable.`;
    return new TransportError("OCTOPII_TRANSPORT_CONNECT_REFUSED", message, options);
  }
  if (failure.code !== "ETIMEDOUT") return createDialError(address, close, failure.cause);
  const message = `Connecting to ${address} timed out (ETIMEDOUT).`;
  return new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message, options);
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
