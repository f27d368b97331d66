/**
 * Returns the value that all copies of a module in this thread share. The first copy creates it.
 *
 * Each published package bundles its own copy of the private packages, and an application's bundler
 * may copy a published one. A limit in a module variable would then apply to each copy: two copies
 * that may each occupy half of the thread pool would fill it. The value is therefore kept on the
 * global object.
 *
 * @param name - Ends in a version. Raise it when the value's shape changes, because the copies may
 *   belong to different releases.
 */
export function shareAcrossCopies<Value extends object>(
  name: `${string}.v${number}`,
  create: () => Value,
): Value {
  // oxlint-disable-next-line no-restricted-globals -- No other object is common to all copies.
  const values = globalThis as Record<symbol, Value | undefined>;
  const key = Symbol.for(`octopii.${name}`);
  values[key] ??= create();
  return values[key];
}
