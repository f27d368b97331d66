import type { ConnectionClose } from "@octopii/interfaces";
import { closes, toRemoteClose, transportCodes } from "@octopii/transport-common";
import type { EngineConnection, EngineError } from "../dependencies.js";

/** QUIC reports a TLS alert as a transport error with this code plus the alert (RFC 9001 §4.8). */
const alertBase = 0x100;

/** The alerts that a handshake between Octopii peers can produce (RFC 8446 §6). */
const alerts: Readonly<Record<number, string>> = {
  40: "handshake failure: no common parameters",
  42: "bad certificate",
  43: "unsupported certificate: its key usage does not allow this role",
  44: "certificate revoked",
  45: "certificate expired or not yet valid",
  46: "certificate not acceptable",
  47: "illegal parameter",
  48: "unknown authority: the certificate is not signed by a trusted authority",
  49: "access denied",
  51: "decrypt error: signature verification failed",
  112: "server name not recognized",
  116: "a certificate is required but none was presented",
  120: "no common application protocol: the peer does not support octopii/1",
};

/** The alerts that reject a certificate or the proof of owning its key. */
const identityAlerts: ReadonlySet<number> = new Set([42, 43, 44, 45, 46, 48, 49, 51, 116]);

function isIdentityAlert({ application, code }: EngineError): boolean {
  return !application && identityAlerts.has(code - alertBase);
}

/** Describes a QUIC transport error code (RFC 9000 §20.1). */
function describeCode(code: number): string {
  const alert = code - alertBase;
  if (alert >= 0 && alert <= 0xff)
    return `TLS alert ${alert}, ${alerts[alert] ?? "see RFC 8446 section 6"}`;
  return `QUIC transport error 0x${code.toString(16)}`;
}

function describeError(error: EngineError): string {
  return error.reason === "" ? describeCode(error.code) : error.reason;
}

/** Returns the cause of a close that came from the peer or from the engine itself. */
export function getEngineClose(engine: EngineConnection): ConnectionClose {
  const peer = engine.peerError();
  if (peer !== null) {
    if (peer.application) return toRemoteClose(peer.code, peer.reason);
    if (isIdentityAlert(peer))
      return {
        by: "error",
        code: transportCodes.identityRejected,
        reason: describeCode(peer.code),
      };
    return { by: "error", code: peer.code, reason: `the peer reported ${describeError(peer)}` };
  }
  if (engine.isTimedOut()) return closes.idleTimeout;
  const local = engine.localError();
  // Reported as `local`, like a rejection by `identify`, because this side made the decision.
  if (local !== null && isIdentityAlert(local))
    return { by: "local", code: transportCodes.identityRejected, reason: describeCode(local.code) };
  if (local !== null) return { by: "error", code: local.code, reason: describeError(local) };
  return {
    by: "error",
    code: transportCodes.connectionLost,
    reason: "stateless reset; the peer may have restarted",
  };
}
