import { resolve } from "node:path";
import type { Logger } from "@octopii/interfaces";
import type { StoreDefinition } from "../../definition/definition.js";
import type { StoreNode } from "../store-node.js";

type Nodes = Map<string, { readonly definition: StoreDefinition; readonly node: StoreNode }>;

/** The last node in each default directory. Hot reload may also reload this module. */
function getNodes(): Nodes {
  const shared = globalThis as Record<symbol, Nodes | undefined>;
  const key = Symbol.for("octopii.developmentNodes");
  shared[key] ??= new Map();
  return shared[key];
}

/** Closes the development node that an earlier version of a reloaded module has left running. */
export async function closeReloadedNode(
  directory: string,
  definition: StoreDefinition,
  logger: Logger,
): Promise<void> {
  const last = getNodes().get(resolve(directory));
  if (last === undefined || last.definition === definition) return;
  if (last.node.cluster.status().role !== "stopped")
    logger.warn(
      { directory },
      "Closing the previous development node; use openStore() so that its callers keep working",
    );
  await last.node.close();
}

/** Lets {@link closeReloadedNode} find a node. */
export function recordDevelopmentNode(
  directory: string,
  definition: StoreDefinition,
  node: StoreNode,
): void {
  getNodes().set(resolve(directory), { definition, node });
}
