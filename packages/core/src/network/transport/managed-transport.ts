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
import type { BaseDependencies } from "../../types/base-dependencies.ts";
import { configurationError, isCoreError } from "../../types/errors.ts";
import type { NodeConfig } from "../../types/node-options.ts";
import { findCredentialProblems, getAuthorityFingerprints } from "../certificates/credentials.ts";
import { watchSecretFile } from "../certificates/watch-secret-file.ts";
import { reservedConnections } from "./connection-limit.ts";
import { createTransport } from "./create-transport.ts";

type Dependencies = BaseDependencies & {
  readonly fileSystem: FileSystem;
  readonly polls: Scheduler;
  readonly random: Random;
  readonly resolveHost: ResolveHost;
  readonly findQuicRefusal: (peer: PeerIdentity) => string | null;
};

/** A transport that the node created itself, with credential rotation. */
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

  /** @throws {CoreError} `CONFIGURATION_INVALID` */
  static async open(config: NodeConfig, dependencies: Dependencies): Promise<ManagedTransport> {
    const { credentials } = config;
    if (credentials === null) throw configurationError(["credentials are missing"]);
    validateCredentials(config, credentials, dependencies);
    const transport = await createDefaultTransport(config, credentials, dependencies);
    return new ManagedTransport(transport, config, credentials, dependencies);
  }

  private constructor(
    transport: RotatingTransport,
    config: NodeConfig,
    credentials: TlsCredentials,
    dependencies: Dependencies,
  ) {
    this.#config = config;
    this.#dependencies = dependencies;
    this.transport = transport;
    this.credentials = credentials;
    this.serialNumber = readCertificate(credentials.certificate).serialNumber;
    const replace = (next: TlsCredentials): Promise<void> => this.replaceCredentials(next);
    const { certificates, secretFile, id: nodeId } = config;
    const { fileSystem, polls: scheduler, logger } = dependencies;
    const watching = { fileSystem, scheduler, logger };
    if (certificates !== null)
      this.#fileWatch = watchCertificates(replace, {
        certificates,
        credentials,
        nodeId,
        ...watching,
      });
    else if (secretFile !== null)
      this.#fileWatch = watchSecretFile(secretFile, credentials.authorities, watching);
  }

  /**
   * Rotates the TLS credentials.
   * @throws {CoreError} `CONFIGURATION_INVALID`; the old ones stay in use.
   */
  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    validateCredentials(this.#config, credentials, this.#dependencies);
    const authorities = getAuthorityFingerprints(credentials.authorities);
    await this.transport.replaceCredentials(credentials);
    this.credentials = credentials;
    this.serialNumber = readCertificate(credentials.certificate).serialNumber;
    // `onRotated` writes to the data directory. If the node has closed meanwhile, it no longer
    // holds the directory's lock, so stop here.
    if (this.#isClosed) return;
    if (authorities !== null) await this.onRotated?.(authorities);
  }

  /** Stops watching the files of the credentials. The member closes the transport itself. */
  stopWatching(): void {
    this.#isClosed = true;
    this.#fileWatch?.cancel();
  }
}

function validateCredentials(
  { cluster, id }: NodeConfig,
  credentials: TlsCredentials,
  { clock }: Dependencies,
): void {
  const problems = findCredentialProblems(credentials, cluster, id, clock);
  if (problems.length > 0) throw configurationError(problems);
}

/** Creates the configured transport, with mutual TLS using the node's credentials. */
async function createDefaultTransport(
  config: NodeConfig,
  credentials: TlsCredentials,
  dependencies: Dependencies,
): Promise<RotatingTransport> {
  const { clock, scheduler, random, logger, resolveHost } = dependencies;
  try {
    return await createTransport(
      {
        // Without a thread, a process reads only 32 datagrams in an event loop turn. `auto` moves
        // heavy traffic to TCP instead, which a node with `quic` cannot do.
        ...(config.transport === "quic" && { socketThread: true }),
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
    if (invalid === undefined || isCoreError(error)) throw error;
    const name = typeof config.transport === "string" ? config.transport : "custom";
    throw configurationError(
      invalid.map((problem) => `transportOptions.${problem} (transport "${name}")`),
      error,
    );
  }
}
