const isPlainObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Overrides `defaults` with the defined values of `given`, also inside nested plain objects. */
export function mergeOptions<Options extends object>(defaults: Options, given: Options): Options {
  const merged = new Map<string, unknown>(Object.entries(defaults));
  for (const [name, value] of Object.entries(given)) {
    const fallback = merged.get(name);
    if (isPlainObject(value) && isPlainObject(fallback))
      merged.set(name, mergeOptions(fallback, value));
    // The short form of `backup` must not discard the other fields, such as the encryption key.
    else if (name === "backup" && typeof value === "string" && isPlainObject(fallback))
      merged.set(name, { ...fallback, destination: value });
    else if (value !== undefined) merged.set(name, value);
  }
  return Object.fromEntries(merged) as Options;
}
