import { anObject, aPath, checkArgument } from "@octopii/common";
import {
  type BackupInfo,
  CoreError,
  type NodeOptions,
  restoreBackup,
  verifyBackup,
} from "@octopii/core";
import { beginRestore, type StorageDependencies } from "@octopii/core/internal";
import type { StoreDefinition } from "../definition/definition.ts";
import { completeOptions } from "./io/environment.ts";
import type { StartOptions } from "./start-node.ts";

/**
 * Fills the empty data directory of one initial member of a new cluster from a backup, as
 * `restoreBackup` of `core` does. Call it on each of them, then `startNode` with the same options.
 * The engine may differ from the one that was backed up.
 * @param options - Completed from the environment like those of `startNode`.
 * @throws {CoreError} as `restoreBackup`, or `STATE_MACHINE_MISMATCH` for another store's backup.
 */
export async function restoreNode(
  definition: StoreDefinition,
  path: string,
  options: StartOptions = {},
  dependencies: StorageDependencies = {},
): Promise<BackupInfo> {
  checkArgument("restoreNode()", "definition", definition, anObject);
  checkArgument("restoreNode()", "path", path, aPath);
  checkArgument("restoreNode()", "options", options, anObject);
  checkArgument("restoreNode()", "dependencies", dependencies, anObject);
  const completed: StartOptions = completeOptions(definition.name, options, dependencies.logger);
  const { certificates, dev, engine, timers, worker, recordStacks, tracing, ...nodeOptions } =
    completed;
  await beginRestore(nodeOptions as NodeOptions, dependencies);
  const { stateMachine } = await verifyBackup(path, dependencies);
  if (stateMachine !== `store/${definition.name}`) {
    const message = `${path} is a backup of ${stateMachine ?? "an unnamed state machine"}, not of store/${definition.name}. Use a backup of this store.`;
    throw new CoreError("OCTOPII_STATE_MACHINE_MISMATCH", message);
  }
  return restoreBackup(path, nodeOptions as NodeOptions, dependencies);
}
