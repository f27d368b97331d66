import { isObject } from "./is-object.ts";

/** Whether `value` is a promise, including one of another realm or library. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === "function";
}

/** Passes `value` to `next` once it is available. Allocates no promise if it already is. */
export function andThen<Value, Result>(
  value: Value | PromiseLike<Value>,
  next: (value: Value) => Result | Promise<Result>,
): Result | Promise<Result> {
  return isThenable(value) ? Promise.resolve(value).then(next) : next(value);
}

/** Whether `for await` accepts `value`. */
export function isIterable(value: unknown): value is Iterable<unknown> | AsyncIterable<unknown> {
  if (typeof value === "string") return true;
  return isObject(value) && (Symbol.asyncIterator in value || Symbol.iterator in value);
}
