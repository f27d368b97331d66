import { readCertificate } from "@octopii/certificates";
import type { RotatingTransport, TlsCredentials } from "@octopii/interfaces";
import { getAuthorityFingerprints } from "../../network/tls/authorities.js";
import { validateCredentials } from "../../network/tls/validate-credentials.js";
import type { Task } from "../../runtime/task.js";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";
import { type ReloadDependencies, reloadCertificates } from "./certificate-files.js";
import type { TransportDependencies } from "./default-transport.js";
import { createDefaultTransport } from "./default-transport.js";
import type { ExpiryWatchDependencies } from "./expiry-watch.js";
import { ExpiryWatch } from "./expiry-watch.js";

type Dependencies = TransportDependencies & ExpiryWatchDependencies & ReloadDependencies;

/** A transport that the node created itself, with credential rotation and expiry warnings. */
export class ManagedTransport {
  readonly transport: RotatingTransport;
  /** The serial number of the certificate that new connections use. */
  serialNumber: string;
  /** Receives the fingerprints of the trusted authorities after each rotation. */
  onRotated: ((authorities: readonly string[] | null) => Promise<void>) | null = null;
  /** The credentials in use. */
  credentials: TlsCredentials;
  readonly #config: NodeConfig;
  readonly #dependencies: Dependencies;
  readonly #watch: ExpiryWatch;
  readonly #reload: Task<never> | null;

  private constructor(
    transport: RotatingTransport,
    credentials: TlsCredentials,
    config: NodeConfig,
    dependencies: Dependencies,
  ) {
    this.transport = transport;
    this.credentials = credentials;
    this.serialNumber = readCertificate(credentials.certificate).serialNumber;
    this.#config = config;
    this.#dependencies = dependencies;
    this.#watch = new ExpiryWatch(credentials, dependencies);
    this.#reload =
      config.certificates === null
        ? null
        : reloadCertificates(config, dependencies, (next) => this.replaceCredentials(next));
  }

  static async load(config: NodeConfig, dependencies: Dependencies): Promise<ManagedTransport> {
    const { credentials } = config;
    if (credentials === null) throw configurationError(["credentials are missing"]);
    return new ManagedTransport(
      createDefaultTransport(config, dependencies),
      credentials,
      config,
      dependencies,
    );
  }

  /**
   * Rotates the TLS credentials.
   * @throws {CoreError} `CONFIGURATION_INVALID`; the old ones stay in use.
   */
  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    const { cluster, id } = this.#config;
    const problems = validateCredentials(credentials, cluster, id, this.#dependencies.clock);
    if (problems.length > 0) throw configurationError(problems);
    const authorities = getAuthorityFingerprints(credentials.authorities);
    await this.transport.replaceCredentials(credentials);
    this.credentials = credentials;
    this.serialNumber = readCertificate(credentials.certificate).serialNumber;
    this.#watch.replace(credentials);
    await this.onRotated?.(authorities);
  }

  close(): Promise<void> {
    this.#reload?.cancel();
    this.#watch.close();
    return this.transport.close();
  }
}
