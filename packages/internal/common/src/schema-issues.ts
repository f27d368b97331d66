import type { StandardSchema } from "@octopii/interfaces";
import { objectOrEmpty } from "./is-object.ts";
import { sanitizeText } from "./text.ts";

// These limits keep the issues within the 16 KiB of an error's details, whatever the input was.
const maxIssueChars = 200;
const maxIssues = 10;

/** The keys and indexes that lead to a part of a value. */
export type Path = readonly unknown[];

/** One reason why a schema does not accept a value. */
export interface Issue {
  readonly path: Path;
  readonly message: string;
}

export const toIssue = ({
  message,
  path = [],
}: {
  message: string;
  path?: Path | undefined;
}): Issue => ({
  path: Array.from(path, (at) => (typeof at === "object" ? objectOrEmpty(at).key : at)),
  message,
});

/** Whether `value` implements Standard Schema. Some libraries' schemas are functions. */
export function isStandardSchema(value: unknown): value is StandardSchema {
  return typeof objectOrEmpty(objectOrEmpty(value)["~standard"]).validate === "function";
}

/** Returns the first issues for an error's details, and a summary for its message. */
export function describeIssues(found: readonly Issue[]): {
  issues: { path: string; message: string }[];
  summary: string;
} {
  // ArkType's issues and paths are subclasses of Array, which `map` would keep.
  const issues = Array.from(found.slice(0, maxIssues), ({ path, message }) => ({
    path: shorten(path.map(String).join(".")),
    message: shorten(message),
  }));
  const list = issues.map(({ path, message }) => (path ? `${path}: ${message}` : message));
  return { issues, summary: list.slice(0, 3).join("; ") };
}

/** Truncates text for an error. Drops unpaired surrogates, which CBOR cannot encode. */
export const shorten = (text: string): string =>
  sanitizeText(text, maxIssueChars).replace(/\p{Surrogate}/gu, "");
