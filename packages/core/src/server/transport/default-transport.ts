import { identifyForCluster } from "@octopii/certificates";
import type {
  Clock,
  Logger,
  Random,
  ResolveHost,
  RotatingTransport,
  Scheduler,
} from "@octopii/interfaces";
import { validateCredentials } from "../../network/tls/validate-credentials.js";
import { createTransport } from "../../network/transport/create-transport.js";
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

/** Creates the configured transport, with mutual TLS using the node's credentials. */
export function createDefaultTransport(
  config: NodeConfig,
  dependencies: TransportDependencies,
): RotatingTransport {
  const { credentials, cluster, id } = config;
  if (credentials === null) throw configurationError(["credentials are missing"]);
  const { clock, scheduler, random, logger, resolveHost } = dependencies;
  const problems = validateCredentials(credentials, cluster, id, clock);
  if (problems.length > 0) throw configurationError(problems);
  try {
    return createTransport(
      {
        ...config.transportOptions,
        transport: config.transport,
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
