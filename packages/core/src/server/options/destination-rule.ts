import { aPath, type Rule, rule, withMethods } from "@octopii/common";

const anObjectStore = withMethods("a destination", "put", "get", "list", "delete");

/** The rule for the `destination` of a continuous backup. */
export const aDestination: Rule = rule(
  "a directory, an s3:// URL, or an object with put(), get(), list() and delete()",
  (value) => (aPath.accepts(value) && !isOtherUrl(value as string)) || anObjectStore.accepts(value),
);

const isOtherUrl = (text: string): boolean =>
  !text.startsWith("s3://") && /^[a-z][a-z\d]+:\/\//i.test(text);
