import { identifyForCluster, readCertificate, withCertificateReload } from "@octopii/certificates";
import { getErrorMessage, hasTransportCode } from "@octopii/common";
import type { Connection, Listener, Transport } from "@octopii/interfaces";
import { readCredentials } from "../config/certificate-config.js";
import { openClientConfig, readClusterName } from "../config/client-config.js";
import { nodeConfigFields } from "../config/node-config.js";
import type { TransportChoice } from "../config/select-transport.js";
import { createConfiguredTransport, readTransportConfig } from "../config/transport-config.js";
import { CliError, inputError } from "../errors.js";

/**
 * Creates a transport from the cluster name, certificates and transport fields of a node or client
 * configuration. Ignores the other fields.
 * @param override - The value of `--transport`.
 * @param mustListen - Requires a node certificate, because peers reject a client certificate on a
 *   listener.
 * @throws `OCTOPII_CLI_INVALID_INPUT`, listing all problems.
 */
export async function openTransport(
  path: string,
  override: TransportChoice | undefined,
  { mustListen = false }: { readonly mustListen?: boolean } = {},
): Promise<Transport> {
  const file = openClientConfig(path, [...nodeConfigFields, "addresses", "connectTimeoutMs"]);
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
  const created = await createConfiguredTransport(transport, {
    credentials,
    identify: identifyForCluster({ cluster }),
  });
  return withCertificateReload(created, { certificates, credentials });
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
    signal.throwIfAborted();
    if (!isUnreachable(error)) throw error;
    const message = `Cannot connect to ${address}. Check that a node or "octopii receive" is listening there with the same transport. Cause: ${getErrorMessage(error)}`;
    throw new CliError("OCTOPII_CLI_UNAVAILABLE", message, { cause: error });
  }
}

/** @throws `OCTOPII_CLI_INVALID_INPUT`, or the transport's error for an invalid address. */
export async function listenAt(
  transport: Transport,
  address: string,
  onConnection: (connection: Connection) => void,
): Promise<Listener> {
  try {
    return await transport.listen({ address, onConnection });
  } catch (error) {
    if (!hasTransportCode(error, "OCTOPII_TRANSPORT_ADDRESS_IN_USE")) throw error;
    const message = `The address ${address} is in use. Stop the program that uses it, or choose another address.`;
    throw inputError(message, { cause: error });
  }
}

/** Whether the error suggests that nothing is listening at the address with this transport. */
function isUnreachable(error: unknown): boolean {
  return hasTransportCode(
    error,
    "OCTOPII_TRANSPORT_CONNECT_REFUSED",
    "OCTOPII_TRANSPORT_UNREACHABLE",
    "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
  );
}
