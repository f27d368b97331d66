import { resolvePath } from "@octopii/system";
import {
  type EmbeddedNodeDependencies,
  type NodeDependencies,
  validateDependencies,
} from "../options/dependencies.ts";
import { resolveNodeOptions } from "../options/resolve-options.ts";
import { configurationError } from "../types/errors.ts";
import type { NodeOptions } from "../types/node-options.ts";
import { EmbeddedClusterNode } from "./embedded-cluster-node.ts";
import type { EmbeddedNode, Node } from "./node.ts";
import { NodeLifecycle } from "./node-lifecycle.ts";

/**
 * Creates a node. It performs no I/O until {@link Node.start} is called.
 * @param options - Required options are checked at run time, so that they can come from
 *   `readEnvironment()`.
 * @throws {CoreError} `CONFIGURATION_INVALID`, listing every invalid option.
 */
export function createNode(options: Partial<NodeOptions>, dependencies: NodeDependencies): Node {
  return createEmbeddedNode(options as NodeOptions, dependencies);
}

/**
 * Like `createNode`, with the hooks and members that a layer such as `@octopii/store` needs.
 * @throws {CoreError} `CONFIGURATION_INVALID`, listing every invalid option.
 */
export function createEmbeddedNode(
  options: NodeOptions,
  dependencies: EmbeddedNodeDependencies,
): EmbeddedNode {
  validateDependencies(dependencies, options?.maxDataBytes !== undefined);
  const given = resolveNodeOptions(options, dependencies.transport !== undefined);
  const config = { ...given, directory: resolvePath(given.directory, dependencies.fileSystem) };
  if (options.backup === undefined)
    return new EmbeddedClusterNode(new NodeLifecycle(config, dependencies));
  const { stateMachine, continuousBackup, fileSystem } = dependencies;
  if (stateMachine.snapshot === undefined)
    throw configurationError(["backup needs a state machine with snapshot() and restore()"]);
  if (continuousBackup === undefined)
    throw configurationError([
      'backup needs the dependency continuousBackup. Run "npm install @octopii/backup", and pass its export of that name beside the stateMachine',
    ]);
  const backup = continuousBackup.configure(options.backup, config.directory, fileSystem);
  return new EmbeddedClusterNode(new NodeLifecycle({ ...config, backup }, dependencies));
}
