/** A random number generator: the operating system's, or a seeded one in simulation. */
export interface Random {
  /** Returns a uniformly distributed integer in `[0, 2^32)`. */
  uint32(): number;
  /** Returns `length` random bytes in a new array that the caller owns. */
  bytes(length: number): Uint8Array;
  /**
   * Returns an independent generator. With a seeded generator, the fork depends only on the seed
   * and `name`, so drawing numbers in one component does not change those of another.
   */
  fork(name: string): Random;
}
