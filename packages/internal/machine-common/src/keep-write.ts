/** The key of a private method of a store's `context.db`, which the rate limiter uses. */
export const keepWrite: unique symbol = /* @__PURE__ */ Symbol.for("octopii.keepWrite.v1");

export interface WriteKeeper {
  /**
   * Calls `write` now. If the command then fails, and the store does not retry it, calls `write`
   * again after the rollback, and commits its writes with the failure.
   * @throws {StoreError} `NO_SPACE`.
   */
  [keepWrite](write: () => void): void;
}
