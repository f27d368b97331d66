import type { NodeStatus } from "@octopii/core";
import type { StoreMachine } from "../data/machine/store-machine.js";
import type { StoreDefinition } from "../definition/definition.js";
import { readSchema } from "../schema/stored-schema.js";

/** Implements core's `getVersions`. */
export function createVersionReader(
  { version, release }: StoreDefinition,
  { rows }: StoreMachine,
): (isRunning: boolean) => Pick<NodeStatus, "version" | "release" | "stateVersion"> {
  return (isRunning) => {
    const stored = isRunning ? rows.readIfIntact(() => readSchema(rows)) : undefined;
    return { version, release, stateVersion: stored?.version ?? null };
  };
}
