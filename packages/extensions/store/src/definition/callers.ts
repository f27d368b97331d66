export type CallByName = (name: string, input: unknown, options: never) => unknown;

/** Names are truncated to this length. Handler names are shorter, so no valid name is affected. */
const maxNameChars = 128;
const maxCachedMethods = 1_024;

/**
 * Creates `commands`, `queries` or `live` as a Proxy that treats every property as a handler's
 * name. A client has only the definition's type, so it cannot list the names at run time.
 */
export function createCallers(call: CallByName): object {
  const methods = new Map<string, unknown>();
  return new Proxy(Object.create(null), {
    get(_target, name) {
      // `await` and `JSON.stringify` look for these methods.
      if (typeof name === "symbol" || name === "then" || name === "toJSON") return undefined;
      let method = methods.get(name);
      if (method === undefined) {
        // A long or malformed name then fails only its own call with `UNKNOWN_NAME`, instead of
        // making the whole batch impossible to encode.
        method = call.bind(null, name.slice(0, maxNameChars).toWellFormed());
        if (methods.size < maxCachedMethods) methods.set(name, method);
      }
      return method;
    },
  });
}

/** Returns an object with a method for each key of `handlers`, which calls `call(key, ...args)`. */
export function bindAll(handlers: object, call: CallByName): object {
  const entries = Object.keys(handlers).map((name) => [name, call.bind(null, name)]);
  return Object.fromEntries(entries);
}
