/** What a definition declares about the order of its code. Nothing else orders code. */
export interface Release {
  readonly version: number;
  /** The definition's `release`, or 0 if it has none. */
  readonly number: number;
}

/** The release that a caller sends with its calls. A remote client may leave out either part. */
export type CallerRelease = { readonly [Key in keyof Release]?: Release[Key] | undefined };

/** Whether a decoded value is a {@link CallerRelease}, or undefined. */
export function isCallerRelease(value: unknown): boolean {
  if (value === undefined) return true;
  if (value === null) return false;
  const { version = 1, number = 0 } = value as Record<string, unknown>;
  return [version, number].every(Number.isSafeInteger);
}

/** Whether `a` has a higher schema version than `b`, or the same one and a higher number. */
export function isNewer(a: CallerRelease, b: Release): boolean {
  const { version = b.version, number = 0 } = a;
  return version === b.version ? number > b.number : version > b.version;
}

export const isSameRelease = (a: Release | undefined, b: Release): boolean =>
  a?.version === b.version && a.number === b.number;

/** Returns `VERSION-NUMBER`, for a key or a message. */
export const formatRelease = ({ version = 1, number = 0 }: CallerRelease): string =>
  `${version}-${number}`;
