/** The release that a caller sends with its calls. A remote client may leave out either part. */
export interface CallerRelease {
  readonly version?: number | undefined;
  readonly number?: number | undefined;
}

/** Whether a decoded value is a {@link CallerRelease}, or undefined. */
export function isCallerRelease(value: unknown): boolean {
  if (value === undefined) return true;
  if (value === null) return false;
  const { version = 1, number = 0 } = value as Record<string, unknown>;
  return [version, number].every(Number.isSafeInteger);
}

/** Returns `VERSION-NUMBER`, for a key or a message. */
export const formatRelease = ({ version = 1, number = 0 }: CallerRelease): string =>
  `${version}-${number}`;
