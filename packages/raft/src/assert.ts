/**
 * Thrown when the core's state is inconsistent. The node stops, because continuing could lose data.
 * - `OCTOPII_RAFT_INVARIANT`: A bug in Raft stopped the node. Remedy: Keep its data, and report the
 *   bug.
 */
class InvariantError extends Error {
  readonly code = "OCTOPII_RAFT_INVARIANT" as const;

  constructor(message: string) {
    super(
      `Raft invariant violated: ${message}. This is a bug in @octopii/raft: stop this node, keep its data, and report it.`,
    );
    this.name = "InvariantError";
  }
}

/**
 * Throws an {@link InvariantError}. The checks stay on in production: each costs one comparison,
 * and without them a log could diverge silently.
 */
export function failInvariant(message: string): never {
  throw new InvariantError(message);
}
