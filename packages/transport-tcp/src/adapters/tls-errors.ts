import type { TLSSocket } from "node:tls";
import type { TlsFailure } from "../dependencies.js";

const unknownAuthority = "unknown authority: the certificate is not signed by a trusted authority";

/** Descriptions of OpenSSL's certificate verification errors. */
const certificateProblems: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "certificate expired",
  CERT_NOT_YET_VALID: "certificate not yet valid; check the clocks of both machines",
  DEPTH_ZERO_SELF_SIGNED_CERT: "unknown authority: the certificate is self-signed",
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: "no certificate was presented, or its authority is unknown",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  CERT_SIGNATURE_FAILURE: unknownAuthority,
  INVALID_PURPOSE: "unsupported certificate: its key usage does not allow this role",
  CERT_REVOKED: "certificate revoked",
};

/** Returns why OpenSSL rejected the peer's chain, without a trailing period, or null. */
export function describeProblem(socket: TLSSocket): string | null {
  if (socket.authorized) return null;
  const code = String(socket.authorizationError ?? "unknown");
  return certificateProblems[code] ?? `certificate not acceptable (${code})`;
}

/** The alerts with which a peer rejects our certificate or the proof of owning its key. */
const identityAlert =
  /ALERT_(?:BAD_CERTIFICATE|UNSUPPORTED_CERTIFICATE|CERTIFICATE_\w+|UNKNOWN_CA|ACCESS_DENIED|DECRYPT_ERROR)/;
const alert = /ALERT_([A-Z_]+)|(NO_APPLICATION_PROTOCOL|UNSUPPORTED_PROTOCOL|WRONG_VERSION_NUMBER)/;

/** Converts a socket error to a {@link TlsFailure}. */
export function describeFailure(error: Error): TlsFailure {
  const { code = "" } = error as NodeJS.ErrnoException;
  const name = alert.exec(code)?.slice(1).find(Boolean);
  const message =
    name !== undefined
      ? `TLS alert ${name.toLowerCase().replaceAll("_", " ")}`
      : code === "ECONNRESET"
        ? "the connection was reset"
        : error.message;
  return {
    isIdentityRejected: identityAlert.test(code),
    code,
    message: message.replace(/\.$/, ""),
    cause: error,
  };
}
