import {
  type CertificateFiles,
  loadDevCertificates,
  readCertificateDirectory,
  readCertificateFiles,
  withCertificateReload,
} from "@octopii/certificates";
import {
  aCertificateSource,
  anObject,
  aTransportChoice,
  boolean,
  checkArgument,
  checkCertificateOptions,
  checkDependencies,
  checkOptions,
  type Rules,
  rule,
} from "@octopii/common";
import type { DuplexTransport, TlsCredentials, Transport } from "@octopii/interfaces";
import { backgroundScheduler } from "@octopii/system";
import { createTransport } from "../network/transport/create-transport.ts";
import type { TransportName } from "../types/node-options.ts";
import { type Client, type ClientDependencies, createClient } from "./client.ts";
import type { ClientOptions } from "./client-options.ts";
import { clientOptionRules } from "./option-rules.ts";

/** Options of {@link connect}. One of `certificates`, `dev` and `credentials` is required. */
export interface ConnectOptions extends ClientOptions {
  /**
   * A directory with `ca.crt`, `tls.crt` and `tls.key`, or with the files of `octopii certs` for
   * one identity, or the paths of the three files. Renewed files are loaded within seconds.
   */
  readonly certificates?: string | CertificateFiles | undefined;
  /**
   * Uses the development certificates, as a node with `dev` does. They are in the `certificates`
   * directory if given, and otherwise in `~/.octopii/dev-certificates`. Default: false.
   */
  readonly dev?: boolean | undefined;
  /** The client's certificate, key and trusted authorities as PEM. Overrides the two above. */
  readonly credentials?: TlsCredentials | undefined;
  /** The protocol to dial, or a custom transport. Default: `auto`, which is TCP. */
  readonly transport?: TransportName | DuplexTransport | undefined;
}

const aDirectory = rule(
  "a directory (or set dev: true for development)",
  aCertificateSource.accepts,
);

const optionRules: Rules<ConnectOptions> = {
  ...clientOptionRules,
  certificates: aCertificateSource,
  dev: boolean,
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
  checkCertificateOptions("connect()", options);
  checkOptions("connect()", options, optionRules);
  checkDependencies("connect()", dependencies, {});
  const { certificates, dev, credentials, transport: _, ...clientOptions } = options;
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
  { logger, scheduler = backgroundScheduler }: Pick<ClientDependencies, "logger" | "scheduler">,
): Promise<Transport> {
  const logging = { ...(logger && { logger }) };
  // The transport uses real sockets, so it needs real timers, which another scheduler may not have.
  const dependencies = { ...logging, ...(scheduler.isBackground && { scheduler }) };
  const open = (credentials: TlsCredentials) =>
    createTransport({ transport: options.transport ?? "auto", credentials }, dependencies);
  if (options.credentials !== undefined) return open(options.credentials);
  if (options.dev)
    return open(await loadDevCertificates(options.certificates as string | undefined));
  checkArgument("connect()", "options.certificates", options.certificates, aDirectory);
  const certificates = options.certificates as string | CertificateFiles;
  const credentials = await (typeof certificates === "string"
    ? readCertificateDirectory(certificates)
    : readCertificateFiles(certificates));
  return withCertificateReload(await open(credentials), { certificates, credentials, ...logging });
}
