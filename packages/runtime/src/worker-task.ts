import { anArray, checkArgument } from "@octopii/common";

/**
 * A reference to an exported function that a worker thread can call. See {@link defineWorkerTask}.
 */
export interface WorkerTask<Input, Output> {
  /** A `file:` URL or an absolute path. */
  readonly module: string;
  /** The name of the export. */
  readonly name: string;
  /** Carries the types only. Never set at run time. */
  readonly types?: (input: Input) => Output;
}

/**
 * Defines a function for worker threads to call. Code cannot be sent between threads, so the
 * function must be exported from a module. It takes one argument and returns a value or a promise.
 * Both are copied by structured clone.
 * @param module - A `file:` URL, such as `new URL("./hash.js", import.meta.url)`, or an absolute
 *   path.
 * @param name - The name of the export. Default: `default`.
 * @throws {TypeError} if `module` or `name` is invalid.
 * @example
 * const url = new URL("./hash.js", import.meta.url);
 * const hash = defineWorkerTask<typeof import("./hash.js").hash>(url, "hash");
 */
export function defineWorkerTask<Work extends (input: never) => unknown>(
  module: URL | string,
  name = "default",
): WorkerTask<Parameters<Work>[0], WorkOutput<Awaited<ReturnType<Work>>>> {
  const path = String(module);
  if (!path.startsWith("file:") && !path.startsWith("/") && !/^[A-Za-z]:[\\/]/.test(path)) {
    throw new TypeError(
      `The worker module must be a file: URL or an absolute path, got "${path}". Use new URL("…", import.meta.url).`,
    );
  }
  if (typeof name !== "string" || name === "")
    throw new TypeError("The worker function name must be a non-empty string.");
  return Object.freeze({ module: path, name });
}

type WorkOutput<Result> = Result extends Transferred<infer Value> ? Value : Result;

/** The symbols that piscina documents for marking a result with a transfer list. */
const listSymbol: unique symbol = Symbol.for("Piscina.transferable") as never;
const valueSymbol: unique symbol = Symbol.for("Piscina.valueOf") as never;

/** A result whose buffers are transferred instead of copied. Created by {@link transferred}. */
export interface Transferred<Value> {
  readonly [listSymbol]: readonly object[];
  readonly [valueSymbol]: Value;
}

/**
 * Wraps a worker function's result so that the objects in `list` are transferred instead of copied.
 */
export function transferred<Value>(value: Value, list: readonly object[]): Transferred<Value> {
  checkArgument("transferred()", "list", list, anArray);
  return { [listSymbol]: list, [valueSymbol]: value };
}
