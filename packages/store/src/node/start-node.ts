import { anObject, aPath, boolean, checkArgument, optional } from "@octopii/common";
import { isCoreError } from "@octopii/core";
import type { StoreDefinition } from "../definition/definition.js";
import {
  type CertificateOptions,
  loadCredentials,
} from "../remote/client/adapters/load-credentials.js";
import { completeOptions, fallBackToFreePort, usesDefaultAddress } from "./adapters/environment.js";
import { createStoreNode } from "./create-store-node.js";
import type { StoreNode, StoreNodeDependencies, StoreNodeOptions } from "./store-node.js";

/** Options of {@link startNode}. */
export interface StartOptions extends Partial<StoreNodeOptions>, Pick<CertificateOptions, "dev"> {}

/**
 * Creates and starts a node. Calls wait for a leader, so they can be made at once.
 *
 * Missing options come from the `OCTOPII_*` variables; see `readEnvironment` of `core`. If nothing
 * describes a cluster, it starts a single node on 127.0.0.1:7001, with development certificates and
 * its data in `.octopii/NAME` under the working directory.
 * @throws {CoreError} `CONFIGURATION_INVALID`, or as `start()` of `core`'s node does.
 */
export async function startNode<D extends StoreDefinition>(
  definition: D,
  options: StartOptions = {},
  dependencies: StoreNodeDependencies = {},
): Promise<StoreNode<D>> {
  checkArgument("startNode()", "options", options, anObject);
  if (options.dev || typeof options.certificates !== "object")
    checkArgument("startNode()", "options.certificates", options.certificates, optional(aPath));
  checkArgument("startNode()", "options.dev", options.dev, optional(boolean));
  checkArgument("startNode()", "dependencies", dependencies, anObject);
  const completed = completeOptions(String(definition?.name), options, dependencies.logger);
  const { certificates, dev, ...rest } = completed;
  const credentials =
    rest.credentials ?? (dev ? await loadCredentials(completed as CertificateOptions) : undefined);
  const identity = credentials ? { credentials } : certificates && { certificates };
  const nodeOptions = { ...rest, ...identity } as StoreNodeOptions;
  try {
    return await createAndStart(definition, nodeOptions, dependencies);
  } catch (error) {
    if (!isCoreError(error, "OCTOPII_CORE_ADDRESS_IN_USE") || !usesDefaultAddress(completed))
      throw error;
    // A local node is useful without clients. Probing the port first would race with other nodes.
    const listenAddress = fallBackToFreePort(dependencies.logger);
    return createAndStart(definition, { ...nodeOptions, listenAddress }, dependencies);
  }
}

async function createAndStart<D extends StoreDefinition>(
  definition: D,
  options: StoreNodeOptions,
  dependencies: StoreNodeDependencies,
): Promise<StoreNode<D>> {
  const node = createStoreNode(definition, options, dependencies);
  try {
    await node.start();
  } catch (error) {
    await node.close();
    throw error;
  }
  return node;
}
