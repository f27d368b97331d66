import { identifyForCluster, readCertificate } from "@octopii/certificates";
import { describeCause } from "@octopii/common";
import { CoreError } from "@octopii/core/client";
import type { Logger, TlsCredentials, Transport } from "@octopii/interfaces";
import { createTcpTransport } from "@octopii/transport-tcp";

/** Creates a transport that accepts the nodes of the cluster that issued `credentials`. */
export async function loadTransport(
  name: "tcp" | "quic",
  credentials: TlsCredentials,
  logger: Logger | undefined,
): Promise<Transport> {
  const { cluster } = readCertificate(credentials.certificate);
  if (cluster === null)
    throw invalid('The certificate names no cluster. Issue one with "octopii certs".');
  const create = name === "tcp" ? createTcpTransport : await importQuic();
  return create(
    { credentials, identify: identifyForCluster({ cluster }) },
    { ...(logger && { logger }) },
  );
}

async function importQuic() {
  try {
    return (await import("@octopii/transport-quic")).createQuicTransport;
  } catch (cause) {
    throw invalid(
      `Failed to load @octopii/transport-quic: ${describeCause(cause)}. Install it.`,
      cause,
    );
  }
}

const invalid = (message: string, cause?: unknown): CoreError =>
  new CoreError("OCTOPII_CORE_CONFIGURATION_INVALID", message, { cause });
