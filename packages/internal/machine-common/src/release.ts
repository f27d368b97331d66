/** Only a definition's `version` and `release` decide which code is newer. */
export interface Release {
  readonly version: number;
  /** The definition's `release`, or 0 if it has none. */
  readonly number: number;
}

/** Whether `a` has a higher schema version than `b`, or the same one and a higher number. */
export function isNewer(
  a: { readonly [Key in keyof Release]?: number | undefined },
  b: Release,
): boolean {
  const { version = b.version, number = 0 } = a;
  return version === b.version ? number > b.number : version > b.version;
}

export const isSameRelease = (a: Release | undefined, b: Release): boolean =>
  a?.version === b.version && a.number === b.number;
