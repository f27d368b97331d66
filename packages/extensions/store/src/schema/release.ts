import { anObject, objectOrEmpty, type Rule, rule } from "@octopii/common";

/** The release that a caller sends with its calls. A remote client may leave out either part. */
export interface CallerRelease {
  /** The option `version` of the definition. */
  readonly version?: number | undefined;
  /** The option `release`. Calls send it under this name. */
  readonly number?: number | undefined;
}

/** Accepts a decoded {@link CallerRelease}. */
export const aCallerRelease: Rule = rule("a release", (value) => {
  const { version = 1, number = 0 } = objectOrEmpty(value);
  return anObject.accepts(value) && Number.isSafeInteger(version) && Number.isSafeInteger(number);
});

/** Returns `VERSION-NUMBER`, for a key or a message. */
export const formatRelease = ({ version = 1, number = 0 }: CallerRelease): string =>
  `${version}-${number}`;
