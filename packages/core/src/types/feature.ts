/** Background work that the node drives. See `startFeatures`. */
export interface Feature {
  /** Called about once a second until Raft stops. It must not throw or reject. */
  runRound(): void;
}

/** The interval of {@link Feature.runRound}. */
export const roundMs = 1_000;
