import { identifyForCluster, readCertificate, watchCertificates } from "@octopii/certificates";
import type {
  FileSystem,
  PeerIdentity,
  Random,
  ResolveHost,
  RotatingTransport,
  Scheduler,
  Timer,
  TlsCredentials,
} from "@octopii/interfaces";
import type { BaseDependencies } from "../../types/base-dependencies.js";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";
import { watchExpiry } from "../certificates/certificate-files.js";
import { findCredentialProblems, getAuthorityFingerprints } from "../certificates/credentials.js";
import { reservedConnections } from "./connection-limit.js";
import { createTransport } from "./create-transport.js";

type Dependencies = BaseDependencies & {
  readonly fileSystem: FileSystem;
  readonly polls: Scheduler;
  readonly random: Random;
  readonly resolveHost: ResolveHost;
  readonly findQuicRefusal: (peer: PeerIdentity) => string | null;
};

/** A transport that the node created itself, with credential rotation and expiry warnings. */
export class ManagedTransport {
  readonly transport: RotatingTransport;
  /** The serial number of the certificate that new connections use. */
  serialNumber: string;
  /** Receives the fingerprints of the trusted authorities after each rotation. */
  onRotated: ((authorities: readonly string[]) => Promise<void>) | null = null;
  /** The credentials in use. */
  credentials: TlsCredentials;
  readonly #config: NodeConfig;
  readonly #dependencies: Dependencies;
  readonly #fileWatch: Timer | null = null;
  #isClosed = false;
  #expiryWatch: Timer;

  /** @throws {CoreError} `CONFIGURATION_INVALID` */
  constructor(config: NodeConfig, dependencies: Dependencies) {
    const { credentials } = config;
    if (credentials === null) throw configurationError(["credentials are missing"]);
    this.#config = config;
    this.#dependencies = dependencies;
    this.#validate(credentials);
    this.transport = createDefaultTransport(config, credentials, dependencies);
    this.credentials = credentials;
    this.serialNumber = readCertificate(credentials.certificate).serialNumber;
    this.#expiryWatch = watchExpiry(credentials.certificate, dependencies);
    const replace = (next: TlsCredentials): Promise<void> => this.replaceCredentials(next);
    const { certificates, id: nodeId } = config;
    const { fileSystem, polls: scheduler, logger } = dependencies;
    if (certificates !== null)
      this.#fileWatch = watchCertificates(replace, {
        certificates,
        credentials,
        nodeId,
        fileSystem,
        scheduler,
        logger,
      });
  }

  /**
   * Rotates the TLS credentials.
   * @throws {CoreError} `CONFIGURATION_INVALID`; the old ones stay in use.
   */
  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    this.#validate(credentials);
    const authorities = getAuthorityFingerprints(credentials.authorities);
    await this.transport.replaceCredentials(credentials);
    this.credentials = credentials;
    this.serialNumber = readCertificate(credentials.certificate).serialNumber;
    // A closed node must not write to its data directory.
    if (this.#isClosed) return;
    this.#expiryWatch.cancel();
    this.#expiryWatch = watchExpiry(credentials.certificate, this.#dependencies);
    if (authorities !== null) await this.onRotated?.(authorities);
  }

  /** Stops the watches of the certificates. The member closes the transport itself. */
  stopWatching(): void {
    this.#isClosed = true;
    this.#fileWatch?.cancel();
    this.#expiryWatch.cancel();
  }

  #validate(credentials: TlsCredentials): void {
    const { cluster, id } = this.#config;
    const problems = findCredentialProblems(credentials, cluster, id, this.#dependencies.clock);
    if (problems.length > 0) throw configurationError(problems);
  }
}

/** Creates the configured transport, with mutual TLS using the node's credentials. */
function createDefaultTransport(
  config: NodeConfig,
  credentials: TlsCredentials,
  dependencies: Dependencies,
): RotatingTransport {
  const { clock, scheduler, random, logger, resolveHost } = dependencies;
  try {
    return createTransport(
      {
        ...config.transportOptions,
        ...(config.transport === "auto" && { findRefusal: dependencies.findQuicRefusal }),
        transport: config.transport,
        credentials,
        identify: identifyForCluster({ cluster: config.cluster }),
        maxConnections: config.maxClients + reservedConnections,
      },
      { clock, scheduler, random, logger, resolveHost },
    );
  } catch (error) {
    const invalid = (error as { details?: { problems?: string[] } }).details?.problems;
    if (invalid === undefined) throw error;
    const name = typeof config.transport === "string" ? config.transport : "custom";
    throw configurationError(
      invalid.map((problem) => `transportOptions.${problem} (transport "${name}")`),
      error,
    );
  }
}
