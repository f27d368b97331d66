import { type IssuedCertificate, issueClientCertificate } from "@octopii/certificates";
import { getErrorMessage } from "@octopii/common";
import { runRead } from "../client/requests.ts";
import { connect, findAddresses } from "../config/client-config.ts";
import type { ConfigFile } from "../config/config-file.ts";
import { selectTransport } from "../config/select-transport.ts";
import { readTransportConfig } from "../config/transport-config.ts";
import { CliError, failedError, usageError } from "../errors.ts";

/** The flags of `certs rotate` that select the cluster. */
export interface RevocationFlags {
  readonly addresses?: readonly string[];
  readonly timeout?: number;
}

/**
 * Throws unless the cluster confirms that a certificate is not revoked. Connects with a temporary
 * certificate, because the old one may have expired or belong to a node that has not joined yet.
 */
export async function checkRevocation(
  file: ConfigFile,
  { cluster, serialNumber }: { readonly cluster: string; readonly serialNumber: string },
  {
    authority,
    authorities,
  }: { readonly authority: IssuedCertificate; readonly authorities: string },
  { addresses = findAddresses(file), timeout }: RevocationFlags,
): Promise<void> {
  const choice = selectTransport(file, process.env.OCTOPII_TRANSPORT?.trim());
  const transport = await readTransportConfig(file, choice);
  file.check();
  if (addresses.length === 0)
    throw usageError(
      "The configuration names no node to check for a revocation. Pass --addresses, or --offline",
    );
  const subject = { cluster, name: "certs-rotate", role: "read-only", validityDays: 1 } as const;
  const credentials = { ...(await issueClientCertificate(authority, subject)), authorities };
  const client = await connect({ cluster, addresses, credentials, ...transport });
  try {
    const revoked = await runRead((limits) => client.listRevokedCertificates(limits), {
      timeoutMs: timeout && timeout * 1_000,
    });
    if (!revoked.includes(serialNumber)) return;
  } catch (cause) {
    const message = `Cannot check whether the certificate is revoked, so nothing was changed. ${getErrorMessage(cause)} To rotate without the check, pass --offline.`;
    throw new CliError("OCTOPII_CLI_UNAVAILABLE", message, { cause });
  } finally {
    await client.close();
  }
  throw failedError(
    `Certificate ${serialNumber} is revoked, so it was not renewed. If its holder is trusted again, use "octopii certs issue".`,
  );
}
