import { readCertificate } from "@octopii/certificates";
import { getErrorMessage, hasTransportCode, integer } from "@octopii/common";
import type { Connection, Transport } from "@octopii/interfaces";
import { readCredentials } from "../config/certificate-config.ts";
import {
  defaultClientConfigPath,
  openClientConfig,
  readClusterName,
  selectSecretConfig,
} from "../config/client-config.ts";
import type { ConfigFile } from "../config/config-file.ts";
import { anyConfigFields } from "../config/node-config.ts";
import { issueAdminCredentials, loadConfiguredSecret } from "../config/secret-config.ts";
import type { TransportChoice } from "../config/select-transport.ts";
import { createClusterTransport, readTransportConfig } from "../config/transport-config.ts";
import { CliError } from "../errors.ts";

/**
 * Creates a transport from the cluster name, certificates and transport fields of a node or client
 * configuration. Ignores the other fields.
 * @param path - Default: a member's variables with the secret, or else the file of `octopii dev`.
 * @param override - The value of `--transport`.
 * @param mustListen - Requires a node certificate, because peers reject a client certificate on a
 *   listener.
 * @throws `OCTOPII_CLI_INVALID_INPUT`, listing all problems.
 */
export async function openTransport(
  path: string | undefined,
  override: TransportChoice | undefined,
  { mustListen = false }: { readonly mustListen?: boolean } = {},
): Promise<Transport> {
  const named = path === undefined ? undefined : openClientConfig(path);
  const withSecret = await selectSecretConfig(named);
  if (withSecret) return openWithSecret(withSecret, override, mustListen);
  const file = named ?? openClientConfig(defaultClientConfigPath);
  file.rejectUnknown(anyConfigFields);
  const cluster = readClusterName(file);
  const transport = await readTransportConfig(file, override);
  const { certificates, credentials } = readCredentials(file);
  if (
    mustListen &&
    credentials.certificate !== "" &&
    !readCertificate(credentials.certificate).serverUse
  ) {
    file.problems.push('certificate must be a node certificate (see "octopii certs issue --node")');
  }
  file.check();
  return createClusterTransport({ ...transport, cluster, credentials, certificates });
}

async function openWithSecret(
  file: ConfigFile,
  override: TransportChoice | undefined,
  mustListen: boolean,
): Promise<Transport> {
  const transport = await readTransportConfig(file, override);
  const nodeId = file.get("id") as number;
  if (mustListen && !integer(1).accepts(nodeId))
    file.problems.push(
      "id must be a positive integer, because a receiver needs a node certificate",
    );
  const secret = await loadConfiguredSecret(file);
  const credentials = await (mustListen
    ? secret.issueNodeCredentials({ nodeId })
    : issueAdminCredentials(secret));
  return createClusterTransport({ ...transport, cluster: secret.cluster, credentials });
}

/**
 * Connects to a receiver.
 * @throws `OCTOPII_CLI_UNAVAILABLE`, or the transport's error for a rejected identity or an invalid
 *   address.
 */
export async function connectTo(
  transport: Transport,
  address: string,
  signal: AbortSignal,
): Promise<Connection> {
  try {
    return await transport.connect(address, { signal });
  } catch (error) {
    // These codes suggest that nothing is listening at the address with this transport.
    const isUnreachable = hasTransportCode(
      error,
      "OCTOPII_TRANSPORT_CONNECT_REFUSED",
      "OCTOPII_TRANSPORT_UNREACHABLE",
      "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
    );
    if (!isUnreachable) throw error;
    const message = `Cannot connect to ${address}. Check that a node or "octopii receive" is listening there with the same transport. Cause: ${getErrorMessage(error)}`;
    throw new CliError("OCTOPII_CLI_UNAVAILABLE", message, { cause: error });
  }
}
