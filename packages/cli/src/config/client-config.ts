import { identifyForCluster } from "@octopii/certificates";
import {
  aNumber,
  anObject,
  arrayOf,
  aString,
  checkArgument,
  checkOptions,
  oneOf,
  type Rules,
} from "@octopii/common";
import { coordinationStore } from "@octopii/coordination";
import {
  type Client,
  type ClientDependencies,
  type ClientOptions,
  createClient,
} from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import { connect as connectToStore } from "@octopii/store";
import { Option } from "commander";
import type { CoordinationClient } from "../coordination-client.js";
import { readCredentials } from "./certificate-config.js";
import { ConfigFile, formatValue } from "./config-file.js";
import {
  createConfiguredTransport,
  readTransportConfig,
  type TransportConfig,
} from "./transport-config.js";

const configRules: Rules<ClientConfig> = {
  cluster: aString,
  addresses: arrayOf(aString),
  credentials: anObject,
  transport: oneOf("auto", "quic", "tcp"),
  transportOptions: anObject,
  connectTimeoutMs: aNumber,
};

/** The settings that a client needs to connect to a cluster. */
export interface ClientConfig extends TransportConfig {
  readonly cluster: string;
  readonly addresses: readonly string[];
  readonly credentials: TlsCredentials;
  /**
   * How long to wait for one member before trying the next. Default: the client's default, which
   * allows for packet loss.
   */
  readonly connectTimeoutMs?: number;
}

/** Where `octopii dev` writes the client configuration for its cluster. */
export const defaultClientConfigPath = ".octopii/dev/client.json";

/** Creates the `--config` option of the commands that connect to a cluster. */
export const createClientConfigOption = (): Option =>
  new Option("--config <file>", "client configuration")
    .env("OCTOPII_CLIENT_CONFIG")
    .default(defaultClientConfigPath);

/**
 * A connection that receives nothing for this long is closed. It outlasts a pause of 3 s on either
 * side, because closing it makes the outcome of a pending admin operation unknown.
 */
const idleTimeoutMs = 5_000;

/**
 * Reads a client configuration: `cluster`, `addresses`, the directory `certificates` or the paths
 * `certificate`, `privateKey` and `authorities`, and optionally `transport`, `transportOptions` and
 * `connectTimeoutMs`.
 * @throws `OCTOPII_CLI_INVALID_INPUT`, listing all problems.
 */
export function readClientConfig(path: string): ClientConfig {
  const known = [
    "cluster",
    "addresses",
    "transport",
    "transportOptions",
    "connectTimeoutMs",
    "certificates",
    "certificate",
    "privateKey",
    "authorities",
  ];
  // The user did not name the default file, so explain where it comes from.
  const remedies =
    path === defaultClientConfigPath
      ? { unreadable: 'Run "octopii dev" in this directory, or pass --config' }
      : {};
  const file = new ConfigFile(path, known, remedies);
  const cluster = file.get("cluster");
  if (typeof cluster !== "string" || cluster === "")
    file.problems.push(`cluster must be a non-empty string, but it is ${formatValue(cluster)}`);
  const addresses = file.get("addresses");
  const isList =
    Array.isArray(addresses) &&
    addresses.length > 0 &&
    addresses.every((address) => typeof address === "string");
  if (!isList)
    file.problems.push(
      `addresses must be a list of host:port, but it is ${formatValue(addresses)}`,
    );
  const transport = readTransportConfig(file);
  const connectTimeoutMs = file.get("connectTimeoutMs");
  if (
    connectTimeoutMs !== undefined &&
    !(Number.isSafeInteger(connectTimeoutMs) && (connectTimeoutMs as number) > 0)
  ) {
    file.problems.push(
      `connectTimeoutMs must be a positive integer, but it is ${formatValue(connectTimeoutMs)}`,
    );
  }
  const credentials = readCredentials(file);
  file.check();
  const config = {
    cluster: cluster as string,
    addresses: addresses as string[],
    credentials,
    ...transport,
  };
  return connectTimeoutMs === undefined
    ? config
    : { ...config, connectTimeoutMs: connectTimeoutMs as number };
}

/** Creates a client that administers a cluster. The caller must close it. */
export function connect(config: ClientConfig): Client {
  return createClient(...toClientArguments("connect()", config));
}

/** Creates a client for the store of `octopii node`. The caller must close it. */
export function connectStore(config: ClientConfig): CoordinationClient {
  const [options, dependencies] = toClientArguments("connectStore()", config);
  return connectToStore({ ...options, name: coordinationStore.name }, dependencies);
}

function toClientArguments(
  caller: string,
  config: ClientConfig,
): [ClientOptions, ClientDependencies] {
  checkArgument(caller, "config", config, anObject);
  checkOptions(caller, config, configRules, "config");
  const { cluster, addresses, credentials, connectTimeoutMs } = config;
  const transport = createConfiguredTransport(config, {
    credentials,
    identify: identifyForCluster({ cluster }),
    idleTimeoutMs,
  });
  return [
    { addresses, ...(connectTimeoutMs !== undefined && { connectTimeoutMs }) },
    { transport },
  ];
}
