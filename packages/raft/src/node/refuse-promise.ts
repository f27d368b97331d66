import { isThenable } from "@octopii/common";

/** Throws a `TypeError` if a synchronous method of the state machine has returned a promise. */
export function refusePromise(method: string, result: unknown, remedy: string): void {
  if (!isThenable(result)) return;
  // An unhandled rejection would end the process before the node has reported the cause.
  result.then(undefined, () => undefined);
  throw new TypeError(`${method} must be synchronous, but it returned a Promise. ${remedy}`);
}
