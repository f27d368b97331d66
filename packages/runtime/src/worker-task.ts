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
 * Both are copied by structured clone, so a `Buffer` arrives as a `Uint8Array`. The result's type
 * reflects that, and `run()` does not compile if the function requires a `Buffer`.
 * @param module - A `file:` URL, such as `new URL("./hash.ts", import.meta.url)`, or an absolute
 *   path. If the file does not exist, the thread loads its TypeScript source, such as `hash.ts`.
 * @param name - The name of the export. Default: `default`.
 * @throws {TypeError} if `module` or `name` is invalid.
 * @example
 * const url = new URL("./hash.ts", import.meta.url);
 * const hash = defineWorkerTask<typeof import("./hash.ts").hash>(url, "hash");
 */
export function defineWorkerTask<Work extends (input: never) => unknown>(
  module: URL | string,
  name = "default",
): WorkerTask<
  ReplaceBuffers<Parameters<Work>[0], BufferParameter>,
  ReplaceBuffers<WorkOutput<Awaited<ReturnType<Work>>>, Uint8Array>
> {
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

/** No value has this type. The compiler prints its key as the reason. */
type BufferParameter = {
  "A Buffer arrives as a Uint8Array. Declare that type in the worker function.": never;
};

/** Types that contain no `Buffer` to replace. */
type Leaf =
  | string
  | number
  | bigint
  | boolean
  | Date
  | RegExp
  | ArrayBufferLike
  | ArrayBufferView
  | ((...args: never) => unknown);

/** Replaces each `Buffer` in `Value`, at any depth. */
type ReplaceBuffers<Value, With> = unknown extends Value
  ? Value
  : Value extends Uint8Array & { readUInt8: unknown }
    ? With
    : Value extends Leaf
      ? Value
      : Value extends Map<infer Key, infer Item>
        ? Map<ReplaceBuffers<Key, With>, ReplaceBuffers<Item, With>>
        : Value extends Set<infer Item>
          ? Set<ReplaceBuffers<Item, With>>
          : Value extends readonly unknown[]
            ? ReplaceInArray<Value, With>
            : { [Key in keyof Value]: ReplaceBuffers<Value[Key], With> };

/** Maps only tuples by key, because the compiler would expand a recursive array type forever. */
type ReplaceInArray<List extends readonly unknown[], With> = List[number][] extends List
  ? List extends unknown[]
    ? ReplaceBuffers<List[number], With>[]
    : readonly ReplaceBuffers<List[number], With>[]
  : { [Key in keyof List]: ReplaceBuffers<List[Key], With> };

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
 * Wrap the whole result: a wrapper inside another value fails the call with a `DataCloneError`.
 */
export function transferred<Value>(value: Value, list: readonly object[]): Transferred<Value> {
  checkArgument("transferred()", "list", list, anArray);
  // Cloning drops symbol keys, so a nested wrapper would arrive as `{}`. A function cannot be
  // cloned, so this one makes the call fail instead.
  const uncloneable = { transferred };
  return { ...uncloneable, [listSymbol]: list, [valueSymbol]: value };
}
