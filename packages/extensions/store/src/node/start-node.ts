import { loadDevCertificates } from "@octopii/certificates";
import {
  adaptLogger,
  aPath,
  boolean,
  checkArgument,
  getErrorCode,
  objectOrEmpty,
  optional,
} from "@octopii/common";
import { isCoreError } from "@octopii/core";
import type { EmbeddedNode } from "@octopii/core/internal";
import type { TlsCredentials } from "@octopii/interfaces";
import { isDebugging } from "@octopii/machine-common";
import { createDefaultLogger } from "@octopii/system";
import type { StoreDefinition } from "../definition/definition.ts";
import { checkNodeArguments } from "./check-arguments.ts";
import { createStoreNode } from "./create-store-node.ts";
import { extendJobTimeouts, ignoreInGit, isDevelopment, stopOnDeletion } from "./io/development.ts";
import {
  completeOptions,
  developmentRoot,
  fallBackToFreePort,
  hasDevelopmentDirectory,
  isDisposable,
  isSingleNode,
  reportDirectory,
  withDevelopmentRelease,
} from "./io/environment.ts";
import { findUserConflict, markIfProduction } from "./io/production-mark.ts";
import { issueRunCredentials, type RunCredentials, serveDirectory } from "./io/serve-directory.ts";
import type { StoreNode, StoreNodeDependencies, StoreNodeOptions } from "./store-node.ts";

/** Options of {@link startNode}. */
export interface StartOptions extends Partial<StoreNodeOptions> {
  /**
   * Creates and reuses the development certificates of a single local node and its clients, in the
   * `certificates` directory if given and otherwise in `~/.octopii/dev-certificates`. Default:
   * false.
   */
  readonly dev?: boolean;
}

/**
 * Creates and starts a node. Calls wait for a leader, so they can be made at once.
 *
 * Missing options come from the `OCTOPII_*` variables; see `readEnvironment` of `core`. If nothing
 * describes a cluster, it starts a single node that depends only on its `directory`. That option is
 * required if `NODE_ENV` is `production` or `test`, except that a test runner gets a temporary one.
 * Otherwise it defaults to `.octopii/NAME` under the working directory, with a warning. Other
 * processes reach a node with `connect({ directory })`.
 * @throws {CoreError} `CONFIGURATION_INVALID`, or as `start()` of `core`'s node does.
 * @throws {TypeError} If an open node keeps its rows in the same in-memory storage engine.
 * @throws {StoreError} `UNAVAILABLE` if another Unix user owns a production directory's files.
 */
export async function startNode<D extends StoreDefinition>(
  definition: D,
  options: StartOptions = {},
  dependencies: StoreNodeDependencies = {},
): Promise<StoreNode<D>> {
  checkNodeArguments("startNode()", definition, options, dependencies);
  if (options.dev || typeof options.certificates !== "object")
    checkArgument("startNode()", "options.certificates", options.certificates, optional(aPath));
  checkArgument("startNode()", "options.dev", options.dev, optional(boolean));

  const completed = completeOptions(definition.name, options, dependencies.logger);
  const { certificates, dev, ...rest } = completed;
  const isSingle = isSingleNode(completed);
  // Other processes attach through a real socket and file in the data directory. With injected I/O,
  // as in a simulation, that directory may not exist.
  const isAttachable = !dependencies.fileSystem && !dependencies.transport && !dependencies.runtime;
  // `run` holds credentials that last for this run of the node. Attached processes authenticate
  // with them, and so does a single node that has no certificates.
  const needsRun = isAttachable || (isSingle && !dependencies.transport);
  const run = needsRun ? await issueRunCredentials() : undefined;
  const credentials = await getCredentials(completed, run);
  const identity = credentials ? { credentials } : certificates && { certificates };
  // Only the clients with development certificates rely on the default port.
  const anyPort = isSingle && !dev && { listenAddress: rest.listenAddress ?? "127.0.0.1:0" };
  const revealErrors = rest.revealErrors ?? (dev || isDisposable(definition.name, rest.directory));
  const nodeOptions = { ...rest, ...anyPort, ...identity, revealErrors } as StoreNodeOptions;
  const { directory } = nodeOptions;
  const logger = adaptLogger(dependencies.logger ?? createDefaultLogger());
  const isInProject = hasDevelopmentDirectory(definition.name, directory);
  const hasRealFiles = !dependencies.fileSystem && !dependencies.runtime;
  if (hasRealFiles && aPath.accepts(directory)) {
    const conflict = findUserConflict(directory);
    if (conflict) throw conflict;
  }
  if (isInProject && hasRealFiles) ignoreInGit(developmentRoot);
  const node = await createAndStart(definition, nodeOptions, dependencies).catch((error) => {
    const mayMove = isSingle && nodeOptions.listenAddress === undefined;
    if (!isCoreError(error, "OCTOPII_CORE_ADDRESS_IN_USE") || !mayMove) throw error;
    // A local node is useful without clients. Probing the port first would race with other nodes.
    const listenAddress = fallBackToFreePort(logger);
    return createAndStart(definition, { ...nodeOptions, listenAddress }, dependencies);
  });
  if (hasRealFiles && (isInProject || isDevelopment()))
    void stopOnDeletion(node, directory, logger);
  if (isSingle) reportDirectory(definition.name, directory, logger);

  const system = { logger, ...(dependencies.scheduler && { scheduler: dependencies.scheduler }) };
  if (isAttachable)
    await markIfProduction(directory).catch((error: unknown) =>
      logger.warn({ error }, "Failed to mark the directory as a production directory"),
    );
  if (run && isAttachable)
    await serveDirectory(
      node.cluster as EmbeddedNode,
      { directory, isSingleNode: isSingle, run },
      system,
    ).catch((error: unknown) =>
      // A node on a full disk must still start, so that rows can be deleted.
      logger.warn({ error }, "Other processes cannot attach to this node's directory"),
    );
  return node;
}

/** Returns no credentials for a node that has a secret or `certificates`, or that needs none. */
async function getCredentials(
  options: StartOptions,
  run: RunCredentials | undefined,
): Promise<TlsCredentials | undefined> {
  if (options.credentials) return options.credentials;
  if (options.dev) return loadDevCertificates(options.certificates as string | undefined);
  return isSingleNode(options) ? run?.node : undefined;
}

async function createAndStart<D extends StoreDefinition>(
  definition: D,
  options: StoreNodeOptions,
  dependencies: StoreNodeDependencies,
): Promise<StoreNode<D>> {
  // `octopii dev` numbers its deploys in an environment variable, which becomes the `release` of a
  // definition that has none. Without that variable, this changes nothing.
  const released = withDevelopmentRelease(definition);
  // A pause at a breakpoint must not expire a job's lease, or count as a handler that hangs.
  const node = isDebugging()
    ? createStoreNode(extendJobTimeouts(released), options, {
        runContained: false,
        ...dependencies,
      })
    : createStoreNode(released, options, dependencies);
  try {
    await node.start();
  } catch (error) {
    await node.close();
    throw getErrorCode(error) === "OCTOPII_WALRUS_LOCKED"
      ? explainLock(error as Error, options)
      : error;
  }
  return node;
}

/**
 * Rewrites the error for a locked directory. The write-ahead log's message suggests a separate
 * directory, which would give each process its own data. This one explains how to share the node.
 */
function explainLock(error: Error, { directory }: StoreNodeOptions): Error {
  const owner = objectOrEmpty(objectOrEmpty(error).details).runningOwner;
  if (owner === undefined) return error;
  const message = `${directory} is in use by ${owner}. To share the running node, also across hot reloads, call openStore() instead of startNode(). Another program can use connect({ directory: ${JSON.stringify(directory)} }).`;
  return Object.assign(new Error(message), error, { name: error.name, cause: undefined });
}
