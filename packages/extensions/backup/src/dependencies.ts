import type { StorageDependencies } from "@octopii/core/internal";
import type { FileSystem, Random, Scheduler } from "@octopii/interfaces";
import { nodeFileSystem, systemRandom, systemScheduler } from "@octopii/system";

/** Fills in the defaults of a function that reads a backup without a node. */
export const resolveStorageDependencies = (
  provided: StorageDependencies,
): { fileSystem: FileSystem; scheduler: Scheduler; random: Random } => ({
  fileSystem: provided.fileSystem ?? nodeFileSystem,
  scheduler: provided.scheduler ?? systemScheduler,
  random: provided.random ?? systemRandom,
});
