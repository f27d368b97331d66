/** Resolves to the value of `promise`, or to its error if it rejects. */
export function getOutcome(promise: Promise<unknown>): Promise<unknown> {
  return promise.catch((error: unknown) => error);
}
