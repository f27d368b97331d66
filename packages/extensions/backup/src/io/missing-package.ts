import { describeCause } from "@octopii/common";
import { configurationError } from "@octopii/core/internal";

/** Returns the handler for a failed `import()` of an optional peer dependency. */
export const reportMissingPackage =
  (feature: string, name: string) =>
  (cause: unknown): never => {
    const problem = `${feature} requires the package ${name}, which failed to load (${describeCause(cause)}). Run "npm install ${name}"`;
    throw configurationError([problem], cause);
  };
