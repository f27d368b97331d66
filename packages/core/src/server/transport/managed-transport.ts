import type { RotatingTransport, TlsCredentials } from "@octopii/interfaces";
import { validateCredentials } from "../../network/tls/validate-credentials.js";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";
import type { TransportDependencies } from "./default-transport.js";
import { createDefaultTransport } from "./default-transport.js";
import type { ExpiryWatchDependencies } from "./expiry-watch.js";
import { ExpiryWatch } from "./expiry-watch.js";

type Dependencies = TransportDependencies & ExpiryWatchDependencies;

/** A transport that the node created itself, with credential rotation and expiry warnings. */
export class ManagedTransport {
  readonly transport: RotatingTransport;
  readonly #config: NodeConfig;
  readonly #dependencies: Dependencies;
  readonly #watch: ExpiryWatch;

  private constructor(
    transport: RotatingTransport,
    credentials: TlsCredentials,
    config: NodeConfig,
    dependencies: Dependencies,
  ) {
    this.transport = transport;
    this.#config = config;
    this.#dependencies = dependencies;
    this.#watch = new ExpiryWatch(credentials, dependencies);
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
    await this.transport.replaceCredentials(credentials);
    this.#watch.replace(credentials);
  }

  close(): Promise<void> {
    this.#watch.close();
    return this.transport.close();
  }
}
