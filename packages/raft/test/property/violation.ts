/** A violation of a Raft safety or liveness property. */
export class Violation extends Error {}

/** Throws a {@link Violation} with the given message unless the condition holds. */
export function checkInvariant(holds: boolean, what: () => string): void {
  if (!holds) throw new Violation(what());
}
