import { readCertificateDirectory, withCertificateReload } from "@octopii/certificates";
import {
  anObject,
  aPath,
  aTransportChoice,
  checkArgument,
  checkDependencies,
  checkOptions,
  type Rules,
} from "@octopii/common";
import type { DuplexTransport, TlsCredentials, Transport } from "@octopii/interfaces";
import { createTransport } from "../network/transport/create-transport.js";
import type { TransportName } from "../types/node-options.js";
import { type Client, type ClientDependencies, createClient } from "./client.js";
import type { ClientOptions } from "./client-options.js";
import { clientOptionRules } from "./option-rules.js";

/** Options of {@link connect}. Either `certificates` or `credentials` is required. */
export interface ConnectOptions extends ClientOptions {
  /**
   * A directory with `ca.crt`, `tls.crt` and `tls.key`, or with the files of `octopii certs` for
   * one identity. Renewed files are loaded within seconds.
   */
  readonly certificates?: string | undefined;
  /** The client's certificate, private key and trusted authorities. Overrides `certificates`. */
  readonly credentials?: TlsCredentials | undefined;
  /** The protocol to dial, or a custom transport. Default: `auto`, which is TCP. */
  readonly transport?: TransportName | DuplexTransport | undefined;
}

const optionRules: Rules<ConnectOptions> = {
  ...clientOptionRules,
  certificates: aPath,
  credentials: anObject,
  transport: aTransportChoice,
};

/**
 * Loads a client's certificates and creates the client, which dials on its first call. To pass in
 * a transport, use {@link createClient}.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if an option is missing or has the wrong type.
 * @throws {CoreError} `CONFIGURATION_INVALID` if an address is invalid.
 * @throws the error of `@octopii/certificates` or of the transport if the certificates are invalid.
 */
export async function connect(
  options: ConnectOptions,
  dependencies: Omit<ClientDependencies, "transport"> = {},
): Promise<Client> {
  checkArgument("connect()", "options", options, anObject);
  checkOptions("connect()", options, optionRules);
  checkDependencies("connect()", dependencies, {});
  const { certificates, credentials, transport: _, ...clientOptions } = options;
  const transport = await openTransport(options, dependencies);
  try {
    return createClient(clientOptions, { ...dependencies, transport });
  } catch (error) {
    // Stops reloading the certificates.
    await transport.close();
    throw error;
  }
}

async function openTransport(
  options: ConnectOptions,
  { logger }: Pick<ClientDependencies, "logger">,
): Promise<Transport> {
  const logging = { ...(logger && { logger }) };
  const open = (credentials: TlsCredentials) =>
    createTransport({ transport: options.transport ?? "auto", credentials }, logging);
  if (options.credentials !== undefined) return open(options.credentials);
  checkArgument("connect()", "options.certificates", options.certificates, aPath);
  const certificates = options.certificates as string;
  const credentials = await readCertificateDirectory(certificates);
  return withCertificateReload(await open(credentials), { certificates, credentials, ...logging });
}
