/** Resolves to the error of `promise`, or to null if it succeeds. */
export function captureError(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => null,
    (error: unknown) => error,
  );
}
