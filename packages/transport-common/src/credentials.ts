import { createPrivateKey, X509Certificate } from "node:crypto";
import type { TlsCredentials } from "@octopii/interfaces";
import type { CreateError } from "./context.js";

/**
 * Checks that the credentials parse and that the key matches the certificate. TLS would detect some
 * of these mistakes only during a handshake, where they look like the peer's fault.
 * @throws `INVALID_CREDENTIALS`.
 */
export function validateCredentials(
  { certificate, privateKey, authorities }: TlsCredentials,
  createError: CreateError,
): void {
  const parse = <T>(message: string, read: () => T): T => {
    try {
      return read();
    } catch (cause) {
      throw createError("INVALID_CREDENTIALS", message, { cause });
    }
  };
  const own = parse(
    "credentials.certificate is not a PEM certificate.",
    () => new X509Certificate(certificate),
  );
  const key = parse("credentials.privateKey is not an unencrypted PEM key.", () =>
    createPrivateKey(privateKey),
  );
  parse(
    "credentials.authorities contains no PEM certificate.",
    () => new X509Certificate(authorities),
  );
  if (own.checkPrivateKey(key)) return;
  throw createError(
    "INVALID_CREDENTIALS",
    "credentials.privateKey does not match credentials.certificate. Use the key that was issued with the certificate.",
  );
}
