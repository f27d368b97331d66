import { CoreError } from "./errors.ts";

/** Describes a state that only a bug in this package can cause, whatever a caller sends. */
export function createInvariantError(problem: string): CoreError {
  const message = `Invariant violated: ${problem}. This is a bug in @octopii/core: keep the node's data, and report it.`;
  return new CoreError("OCTOPII_INTERNAL", message, { outcome: "unknown" });
}

/** The checks stay on in production, because a command could otherwise run twice unnoticed. */
export function failInvariant(problem: string): never {
  throw createInvariantError(problem);
}
