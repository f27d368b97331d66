import { checkArgument } from "./arguments.ts";
import { isThenable } from "./awaitable.ts";
import { boolean, type Rule } from "./options.ts";

/** Throws a `TypeError` if a callback that is not awaited has returned a promise. */
export function refusePromise(
  callback: string,
  result: unknown,
  remedy = "Do asynchronous work beforehand.",
): void {
  if (!isThenable(result)) return;
  // An unhandled rejection would end the process before the cause has been reported.
  result.then(undefined, () => undefined);
  throw new TypeError(`${callback} must be synchronous, but it returned a Promise. ${remedy}`);
}

/**
 * Returns the result of a callback that decides something, such as a filter. A missing `return`
 * would otherwise mean no, and a promise would mean yes. Await the result first if the callback may
 * be asynchronous.
 * @param callback - Its name as the user knows it, such as `authorize()`.
 * @throws {TypeError} if `result` is a promise, or does not satisfy `expects`.
 */
export function checkDecision<T>(callback: string, result: T, expects: Rule = boolean): T {
  refusePromise(callback, result);
  checkArgument(callback, "its result", result, expects);
  return result;
}
