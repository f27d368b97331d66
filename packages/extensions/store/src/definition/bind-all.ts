/** Returns an object with a method for each key of `handlers`, which calls `call(key, ...args)`. */
export function bindAll(
  handlers: object,
  call: (name: string, input: unknown, options?: never) => unknown,
): never {
  const entries = Object.keys(handlers).map((name) => [name, call.bind(null, name)]);
  return Object.fromEntries(entries) as never;
}
