// Commands such as `status` need only core's client, and start faster without the rest. This file
// therefore imports the store and the node's configuration on demand.

import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import {
  type CertificateFiles,
  loadDevCertificates,
  readCertificate,
  readCertificateFiles,
  selectCertificateFiles,
} from "@octopii/certificates";
import { getErrorMessage, integer, objectOrEmpty } from "@octopii/common";
import {
  type Client,
  type ClientDependencies,
  type ClientOptions,
  createClient,
} from "@octopii/core/client";
import type { AdminClient } from "@octopii/store/admin";
import { isDirectoryLocked } from "@octopii/system";
import { type Command, Option } from "commander";
import type { CoordinationClient } from "../client/coordination-client.ts";
import { parseNodeAddresses, parsePath } from "../command/argument-parsers.ts";
import { failedError, usageError } from "../errors.ts";
import { fileFields, hasCertificate, readCredentials } from "./certificate-config.ts";
import { ConfigFile, describeFileError } from "./config-file.ts";
import {
  createSecretOption,
  findSecretSource,
  hasSecret,
  issueAdminCredentials,
  loadConfiguredSecret,
} from "./secret-config.ts";
import {
  createTransportOption,
  selectTransport,
  type TransportChoice,
} from "./select-transport.ts";
import {
  type ClusterIdentity,
  createClusterTransport,
  readTransportConfig,
  type TransportConfig,
} from "./transport-config.ts";

/** The settings that a client needs to connect to a cluster. */
export interface ClientConfig extends TransportConfig, ClusterIdentity {
  readonly addresses: readonly string[];
  /**
   * How long to wait for one member before trying the next. Default: the client's default, which
   * allows for packet loss.
   */
  readonly connectTimeoutMs?: number;
  /** The data directory of a single node, whose socket replaces `addresses`. */
  readonly directory?: string | undefined;
}

/** Where `octopii dev` writes the client configuration for its cluster. */
export const defaultClientConfigPath = ".octopii/dev/client.json";

/** Adds the options that select a cluster, which {@link loadClientConfig} reads. */
export function addClientOptions(command: Command): Command {
  const config = new Option("--config <file>", "client configuration")
    .env("OCTOPII_CLIENT_CONFIG")
    .default(defaultClientConfigPath);
  return command
    .addOption(config)
    .addOption(createSecretOption().conflicts(["directory", "dev", "certificates"]))
    .addOption(createTransportOption())
    .option("--directory <dir>", "the data directory of a single node of startNode()", parsePath)
    .option("--dev", "with --addresses, use the development certificates")
    .option("--addresses <list>", "the nodes, as host:port,host:port", parseNodeAddresses)
    .option("--certificates <dir>", "with --addresses, replaces --config", parsePath);
}

const flagAdvice = ". For an application, pass --directory, or --addresses and --certificates";

interface ClientFlags {
  readonly config: string;
  readonly secretFile?: string;
  readonly transport?: TransportChoice;
  readonly directory?: string;
  readonly dev?: true;
  readonly addresses?: string[];
  readonly certificates?: string;
}

/**
 * Returns the configuration that the options of {@link addClientOptions} select. They mean the same
 * as the options of the store's `connect()`. The default is the cluster of the secret in the
 * variables, or else the project in the working directory.
 */
export async function loadClientConfig(command: Command): Promise<ClientConfig> {
  const flags = command.optsWithGlobals<ClientFlags>();
  const { config, directory, dev, addresses, certificates, transport } = flags;
  const source = command.getOptionValueSourceWithGlobals("config");
  if (source === "cli" && (dev || certificates || directory))
    throw usageError("--config cannot be combined with --dev, --certificates or --directory");
  if (directory && (addresses || certificates))
    throw usageError("--directory cannot be combined with --addresses or --certificates");
  if (!dev && !directory && !certificates) {
    const named = source === "default" ? undefined : openClientConfig(config, flagAdvice);
    const withSecret = await selectSecretConfig(named, flags.secretFile);
    if (withSecret) return readSecretConfig(withSecret, flags);
    if (named)
      return { ...(await readClientFields(named, transport)), ...(addresses && { addresses }) };
  }
  if (certificates === undefined && !(dev && addresses)) {
    const found = directory ?? (addresses ? undefined : await findProjectNode());
    if (found) return readDirectoryConfig(found);
    const base = await readClientConfig(defaultClientConfigPath, transport);
    return { ...base, ...(addresses && { addresses }) };
  }
  if (addresses === undefined) throw usageError("--certificates requires --addresses");
  const files = dev ? undefined : findFiles(certificates as string);
  const credentials = await (files
    ? readCertificateFiles(files)
    : loadDevCertificates(certificates));
  const { cluster } = readCertificate(credentials.certificate);
  if (cluster === null) throw usageError(`The certificate in ${certificates} names no cluster`);
  const identity = { credentials, ...(files && { certificates: files }) };
  return { cluster, addresses, ...identity, ...(transport && { transport }) };
}

/** The options that the variables of an application's member may also set. */
export const storeFields: readonly string[] = ["timers", "worker"];

/**
 * Returns the configuration from which a command runs with the secret, or undefined if it does not.
 * A file with its own certificate keeps it, so that a variable never makes a read-only client an
 * admin.
 * @param named - The file of `--config`, a client's or a member's. Default: the member's variables.
 * @param secretFile - The value of `--secret-file`.
 */
export async function selectSecretConfig(
  named: ConfigFile | undefined,
  secretFile?: string,
): Promise<ConfigFile | undefined> {
  const isGiven = findSecretSource(secretFile, process.env) !== undefined;
  const file = named ?? new ConfigFile(process.env.OCTOPII_CONFIG?.trim() || undefined);
  const hasOwnSecret = hasSecret(file) || secretFile !== undefined;
  if (!hasOwnSecret && (!isGiven || hasCertificate(file))) return undefined;
  const { anyConfigFields, readNodeVariables } = await import("./node-config.ts");
  file.rejectUnknown(anyConfigFields);
  // The variables may describe another cluster than a file that is complete.
  const isComplete = hasOwnSecret && findAddresses(file).length > 0;
  if (!isComplete) file.addDefaults(readNodeVariables(storeFields));
  return file;
}

async function readSecretConfig(file: ConfigFile, flags: ClientFlags): Promise<ClientConfig> {
  const { secretFile, addresses = findAddresses(file) } = flags;
  if (addresses.length === 0)
    throw usageError("The secret names no node. Pass --addresses, or set OCTOPII_MEMBERS");
  const choice = flags.transport ?? selectTransport(file, process.env.OCTOPII_TRANSPORT?.trim());
  const settings = { ...(await readTransportConfig(file, choice)), ...readConnectTimeout(file) };
  const secret = await loadConfiguredSecret(
    file,
    secretFile === undefined ? undefined : { secretFile },
  );
  const credentials = await issueAdminCredentials(secret);
  return { cluster: secret.cluster, addresses, credentials, ...settings };
}

/**
 * Finds the node that runs for the project in the working directory. It goes by the locks, because
 * the files of a stopped or copied project may name the ports and certificates of another one.
 * @returns The data directory of a single node. Undefined if `octopii dev` runs here, or if the
 *   project has no data.
 * @throws if several single nodes run, or if the project has data and no node runs.
 */
async function findProjectNode(): Promise<string | undefined> {
  const root = ".octopii";
  const configured = process.env.OCTOPII_DIRECTORY?.trim();
  if (configured) return configured;
  if (await isDirectoryLocked(join(root, "dev"))) return undefined;
  const directories = (existsSync(root) ? readdirSync(root) : []).map((name) => join(root, name));
  const running: string[] = [];
  for (const directory of directories)
    if (await isDirectoryLocked(join(directory, "log"))) running.push(directory);
  if (running.length > 1)
    throw usageError(`Several nodes run here: ${running.join(", ")}. Choose one with --directory`);
  const hasData = (directory: string): boolean =>
    ["log", "client.json"].some((name) => existsSync(join(directory, name)));
  if (running.length > 0 || !directories.some(hasData)) return running[0];
  throw failedError(
    `No node is running in ${resolve(root)}. Start the application or "octopii dev".`,
  );
}

async function readDirectoryConfig(directory: string): Promise<ClientConfig> {
  const { readOwnerFile } = await import("@octopii/store/admin");
  const { isSingleNode, credentials } = await readOwnerFile(directory).catch((error: unknown) => {
    throw usageError(
      `Cannot find the node of ${directory}: ${getErrorMessage(error)}. Start the application and run this command as its user, or pass --config`,
    );
  });
  // Commands also dial the other members, which do not accept these credentials.
  if (!isSingleNode)
    throw usageError(
      `The node of ${directory} is a member of a cluster. Pass --config, or --addresses and --certificates, or set its variables with the secret`,
    );
  const cluster = readCertificate(credentials.certificate).cluster as string;
  return { cluster, addresses: ["data-directory:1"], credentials, directory };
}

/** Returns the addresses of the nodes in a client's or a node's configuration. */
export function findAddresses(file: ConfigFile): string[] {
  const members = [file.get("members")].flat().map((member) => objectOrEmpty(member).address);
  const all = [
    file.get("addresses"),
    file.get("join"),
    objectOrEmpty(file.get("discovery")).name,
    members,
  ];
  return all.flat().filter((address) => typeof address === "string");
}

function findFiles(directory: string): CertificateFiles {
  let names: string[];
  try {
    names = readdirSync(directory);
  } catch (error) {
    throw usageError(`Cannot read --certificates: ${describeFileError(error, directory)}`);
  }
  return selectCertificateFiles(directory, names);
}

/**
 * A connection that receives nothing for this long is closed. The value tolerates a 3 s pause of
 * the client or the node, because closing makes the outcome of a pending admin operation unknown.
 */
const idleTimeoutMs = 5_000;

/**
 * Reads a client configuration: `cluster`, `addresses`, the directory `certificates` or the paths
 * `certificate`, `privateKey` and `authorities`, and optionally `transport`, `transportOptions` and
 * `connectTimeoutMs`.
 * @throws `OCTOPII_CLI_INVALID_INPUT`, listing all problems.
 */
export async function readClientConfig(
  path: string,
  override?: TransportChoice,
): Promise<ClientConfig> {
  return readClientFields(openClientConfig(path, flagAdvice), override);
}

async function readClientFields(
  file: ConfigFile,
  override?: TransportChoice,
): Promise<ClientConfig> {
  const known = [
    "cluster",
    "addresses",
    "transport",
    "transportOptions",
    "connectTimeoutMs",
    "certificates",
    ...fileFields,
  ];
  file.rejectUnknown(known);
  const cluster = readClusterName(file);
  const addresses = file.get("addresses");
  const isList =
    Array.isArray(addresses) &&
    addresses.length > 0 &&
    addresses.every((address) => typeof address === "string");
  if (!isList) file.reject("addresses", "a list of host:port");
  const transport = await readTransportConfig(file, override);
  const timeout = readConnectTimeout(file);
  const identity = readCredentials(file);
  file.check();
  return { cluster, addresses, ...identity, ...timeout, ...transport } as ClientConfig;
}

function readConnectTimeout(file: ConfigFile): Pick<ClientConfig, "connectTimeoutMs"> {
  const value = file.get("connectTimeoutMs");
  if (value === undefined) return {};
  if (!integer(1).accepts(value)) file.reject("connectTimeoutMs", "a positive integer");
  return { connectTimeoutMs: value as number };
}

/**
 * Opens a client's configuration. If the default file is unreadable, the error explains how to
 * create it, because the user never typed that path.
 * @param extraAdvice - Appended to that explanation.
 */
export function openClientConfig(path: string, extraAdvice = ""): ConfigFile {
  const unreadable = `Run "octopii dev" in this directory, or pass --config${extraAdvice}`;
  return new ConfigFile(path, path === defaultClientConfigPath ? { unreadable } : {});
}

/** Reads the field `cluster`, and records a problem if it is invalid. */
export function readClusterName(file: ConfigFile): string {
  const cluster = file.get("cluster");
  if (typeof cluster !== "string" || cluster === "") file.reject("cluster", "a non-empty string");
  return cluster as string;
}

/**
 * Creates a client that administers a cluster. The caller must close it.
 * @param requestTimeoutMs - For calls that take no timeout, such as a backup.
 */
export const connect = (config: ClientConfig, requestTimeoutMs?: number): Promise<Client> =>
  connectWith(createClient, config, requestTimeoutMs);

/** Creates a client for the store of `octopii node`. The caller must close it. */
export async function connectStore(config: ClientConfig): Promise<CoordinationClient> {
  const store = await import("@octopii/store");
  const { name } = (await import("@octopii/coordination")).coordinationStore;
  return connectWith(
    (options, dependencies) => store.connect({ ...options, name }, dependencies),
    config,
  );
}

/** Creates a client for the locks of a store of any name and version. The caller must close it. */
export async function connectLocks(config: ClientConfig): Promise<CoordinationClient> {
  const store = await import("@octopii/store");
  return connectWith(
    (options, dependencies) => store.connect({ ...options, version: "any" }, dependencies),
    config,
  );
}

/** Creates a client for any store. The caller must close it. */
export async function connectAdminClient(
  config: ClientConfig,
  requestTimeoutMs?: number,
): Promise<AdminClient> {
  const { connectAdmin } = await import("@octopii/store/admin");
  return connectWith(connectAdmin, config, requestTimeoutMs);
}

async function connectWith<Connection>(
  create: (options: ClientOptions, dependencies: ClientDependencies) => Connection,
  config: ClientConfig,
  requestTimeoutMs?: number,
): Promise<Connection> {
  const { addresses, connectTimeoutMs, directory } = config;
  const options = {
    addresses,
    ...(connectTimeoutMs && { connectTimeoutMs }),
    ...(requestTimeoutMs && { requestTimeoutMs }),
  };
  const transport =
    directory === undefined
      ? await createClusterTransport(config, { idleTimeoutMs })
      : (await import("@octopii/store/admin")).createOwnerTransport({ directory });
  return create(options, { transport });
}
