/** Returns an object that has a function for each of the `handlers`, which passes on its name. */
export function bindAll(
  handlers: object,
  call: (name: string, input: unknown, options?: never) => unknown,
): never {
  const entries = Object.keys(handlers).map((name) => [name, call.bind(null, name)]);
  return Object.fromEntries(entries) as never;
}
