import { dirname, resolve } from "node:path";
import { continuousBackup } from "@octopii/backup";
import { objectOrEmpty } from "@octopii/common";
import {
  createNode,
  isCoreError,
  keyValueStore,
  type NodeOptions,
  readEnvironment,
} from "@octopii/core";
import { nodeOptionNames } from "@octopii/core/internal";
import type { InvalidOption } from "@octopii/interfaces";
import { Option } from "commander";
import { suggest } from "../command/suggest.ts";
import { usageError } from "../errors.ts";
import { validateDirectoryOwner } from "../files/ownership.ts";
import { fileFields, readCertificatesOption } from "./certificate-config.ts";
import { ConfigFile, createConfigError } from "./config-file.ts";
import { hasSecret, readSecretSource } from "./secret-config.ts";
import { selectTransport, type TransportChoice } from "./select-transport.ts";

const paths = ["directory", "secretFile", "certificates", ...fileFields];
/** The identity that a store gives a node that has only a directory. */
const singleNode = {
  id: 1,
  cluster: "development",
  members: [{ id: 1, address: "127.0.0.1:7001" }],
};
/** The fields that are not options of `createNode`. */
const ownFields = [...paths, "allowFileClients"];
/** All fields allowed in a node configuration. */
const nodeConfigFields: readonly string[] = [...nodeOptionNames, ...ownFields].filter(
  (name) => name !== "credentials",
);

/** The fields of a configuration that may be a node's or a client's. */
export const anyConfigFields: readonly string[] = [
  ...nodeConfigFields,
  "addresses",
  "connectTimeoutMs",
];

/** Creates the `--config` of a command that runs a node, or works on a stopped one's files. */
export const createNodeConfigOption = (description: string): Option =>
  new Option("--config <file>", description).env("OCTOPII_CONFIG");

/** `allowFileClients` belongs in the node's dependencies. */
type NodeConfig = NodeOptions & { readonly allowFileClients?: true };

/**
 * Reads the configuration of `octopii node` from a file. Options that the file omits come from the
 * `OCTOPII_*` variables. Changes nothing on disk.
 * @param transport - Overrides the configuration, whose transport module is then not loaded.
 * @throws `OCTOPII_CLI_INVALID_INPUT`, listing all problems.
 */
export function readNodeConfig(path: string | undefined, transport?: TransportChoice): NodeConfig {
  const file = openNodeConfig(path);
  const options = readNodeOptions(file, transport);
  return file.get("allowFileClients") ? { ...options, allowFileClients: true } : options;
}

/** The options that make a node the member of a cluster. */
const memberFields = ["id", "cluster", "members", "join", "discovery", "secret", ...paths.slice(1)];

/**
 * Like {@link readNodeConfig}, for a command that works on the files of a stopped node. As in a
 * store's `startNode`, a configuration that describes no cluster is that of a single node.
 */
export function readStoppedNodeConfig(path: string | undefined): NodeOptions {
  const file = openNodeConfig(path);
  const isSingle = memberFields.every((name) => file.get(name) === undefined);
  // Such a command opens no connection, so it does not load a custom transport.
  const node = readNodeOptions(file, "auto", isSingle);
  validateDirectoryOwner(node.directory);
  return node;
}

/** Like {@link readNodeConfig}, for a file that is already open. */
function readNodeOptions(
  file: ConfigFile,
  transport?: TransportChoice,
  isSingle = false,
): NodeOptions {
  const plain = Object.fromEntries(
    file.names
      .filter((name) => ![...ownFields, "credentials"].includes(name))
      .map((name) => [name, file.get(name)]),
  );
  if (file.get("credentials") !== undefined) file.problems.push('unknown option "credentials"');
  const allowFileClients = file.get("allowFileClients");
  if (allowFileClients !== undefined && typeof allowFileClients !== "boolean")
    file.reject("allowFileClients", "true or false");
  // `octopii restore` needs OCTOPII_BACKUP_PRIVATE_KEY also for a node that has no backup itself.
  if (Object.keys(objectOrEmpty(plain.backup)).join() === "privateKey") delete plain.backup;
  const options = {
    ...plain,
    transport:
      transport ??
      (plain.transport && selectTransport(file, process.env.OCTOPII_TRANSPORT?.trim())),
    directory: file.filePath("directory"),
    backup: resolveDirectory(dirname(file.path), plain.backup),
    ...(isSingle ? singleNode : readIdentity(file)),
  } as unknown as NodeOptions;
  // A single node issues its own certificates when it starts.
  const validated = isSingle ? { ...options, dev: true } : options;
  const problems = [...file.problems, ...validateInCore(validated, file.invalidPaths)];
  if (problems.length > 0) throw createConfigError(file.path, problems);
  return options;
}

function readIdentity(file: ConfigFile): Partial<NodeOptions> {
  return hasSecret(file) ? readSecretSource(file) : { certificates: readCertificatesOption(file) };
}

function openNodeConfig(path: string | undefined): ConfigFile {
  const defaults = readNodeVariables();
  if (path === undefined && Object.keys(defaults).length === 0)
    throw usageError("pass --config <file>, or set the OCTOPII_* variables");
  const file = new ConfigFile(path);
  file.addDefaults(defaults);
  return file;
}

/**
 * Returns the fields that the `OCTOPII_*` variables set.
 * @param extraNames - More options to accept without a warning.
 */
export function readNodeVariables(extraNames: readonly string[] = []): Record<string, unknown> {
  const names = [...ownFields, ...extraNames];
  const defaults: Record<string, unknown> = readEnvironment({ names });
  // Paths in variables are relative to the working directory, not to the file.
  for (const name of paths) if (name in defaults) defaults[name] = resolve(String(defaults[name]));
  defaults.backup &&= resolveDirectory(".", defaults.backup);
  return defaults;
}

/** Resolves a `backup` that starts with `./` or `../`. Other text stays, for core to validate. */
function resolveDirectory(base: string, backup: unknown): unknown {
  const options = typeof backup === "string" ? { destination: backup } : backup;
  const { destination } = objectOrEmpty(options);
  if (typeof destination !== "string" || !/^\.\.?[/\\]/.test(destination)) return options;
  return { ...(options as object), destination: resolve(base, destination) };
}

/**
 * Validates the options by creating a node that is never started, which has no side effects.
 * Returns the problems, except for options in `reported`.
 */
function validateInCore(options: NodeOptions, reported: ReadonlySet<string>): string[] {
  try {
    createNode(options, { stateMachine: keyValueStore(), continuousBackup });
    return [];
  } catch (error) {
    if (!isCoreError(error, "OCTOPII_CORE_CONFIGURATION_INVALID")) throw error;
    return (error.details.invalidOptions as readonly InvalidOption[])
      .filter(({ option }) => !reported.has(option))
      .map(({ option, reason, isUnknown }) =>
        isUnknown && !option.includes(".")
          ? `unknown option "${option}"${suggest(option, nodeConfigFields)}`
          : `${option} ${reason}`,
      );
  }
}
