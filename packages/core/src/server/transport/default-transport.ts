import { identifyForCluster } from "@octopii/certificates";
import { describeCause } from "@octopii/common";
import type {
  Clock,
  Identify,
  Logger,
  Random,
  ResolveHost,
  RotatingTransport,
  Scheduler,
  TlsCredentials,
} from "@octopii/interfaces";
import { validateCredentials } from "../../network/tls/validate-credentials.js";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";
import { reservedConnections } from "./connection-limit.js";

/** What a node provides to the transport it creates. */
export type TransportDependencies = {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly resolveHost: ResolveHost;
};
interface Options {
  readonly credentials: TlsCredentials;
  readonly identify: Identify;
  readonly maxConnections: number;
}
type Factory = (options: Options, dependencies: TransportDependencies) => RotatingTransport;

/** Both transports are optional peer dependencies, so they are imported only when needed. */
const factories: Readonly<Record<NodeConfig["transport"], () => Promise<Factory>>> = {
  quic: async () => (await import("@octopii/transport-quic")).createQuicTransport,
  tcp: async () => (await import("@octopii/transport-tcp")).createTcpTransport,
};

/** Creates the configured transport, with mutual TLS using the node's credentials. */
export async function loadDefaultTransport(
  config: NodeConfig,
  dependencies: TransportDependencies,
): Promise<RotatingTransport> {
  const { credentials, cluster, id } = config;
  if (credentials === null) throw configurationError(["credentials are missing"]);
  const { clock, scheduler, random, logger, resolveHost } = dependencies;
  const problems = validateCredentials(credentials, cluster, id, clock);
  if (problems.length > 0) throw configurationError(problems);
  const create = await loadFactory(config.transport);
  try {
    return create(
      {
        ...config.transportOptions,
        credentials,
        identify: identifyForCluster({ cluster }),
        maxConnections: config.maxClients + reservedConnections,
      },
      { clock, scheduler, random, logger, resolveHost },
    );
  } catch (error) {
    const invalid = (error as { details?: { problems?: string[] } }).details?.problems;
    if (invalid === undefined) throw error;
    throw configurationError(
      invalid.map((problem) => `transportOptions.${problem} (transport "${config.transport}")`),
      error,
    );
  }
}

async function loadFactory(name: NodeConfig["transport"]): Promise<Factory> {
  try {
    return await factories[name]();
  } catch (error) {
    const other = name === "quic" ? "tcp" : "quic";
    throw configurationError(
      [
        `@octopii/transport-${name} failed to load: ${describeCause(error)} (install it, set transport to "${other}" and install that package, or pass in a transport)`,
      ],
      error,
    );
  }
}
