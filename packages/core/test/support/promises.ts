/** Resolves to the error of `promise`, or to null if it succeeds. */
export function captureError(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => null,
    (error: unknown) => error,
  );
}

/** Resolves to the value of `promise`, or to its error if it rejects. */
export function getOutcome(promise: Promise<unknown>): Promise<unknown> {
  return promise.catch((error: unknown) => error);
}
