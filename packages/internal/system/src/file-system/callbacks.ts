/** Wraps a callback-style `node:fs` call in a promise. */
export function callAsync<T = void>(
  call: (done: (error: Error | null, value?: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, value) => (error ? reject(error) : resolve(value as T)));
  });
}

/** Returns the `code` of a system error, or undefined if it has none. */
export const errnoCode = (error: unknown): string | undefined =>
  (error as NodeJS.ErrnoException | null | undefined)?.code;

/** Creates an error like those of `node:fs`. */
export const createSystemError = (code: string, message: string): NodeJS.ErrnoException =>
  Object.assign(new Error(`${code}: ${message}`), { code });

/** Prepares an error for another thread. JSON omits its message, and cloning its code. */
export const describeError = (error: unknown): object => ({
  ...(error as object),
  message: (error as Error | null | undefined)?.message,
});
