import { readFileSync } from "node:fs";

/** The build inlines it, with the commit of a build that is not a release. */
declare const packageVersion: string | undefined;

/** Returns the CLI's version. This file is one folder below `package.json`, as the bundle is. */
export function readVersion(): string {
  if (typeof packageVersion === "string") return packageVersion;
  const manifest = readFileSync(new URL("../package.json", import.meta.url), "utf8");
  return (JSON.parse(manifest) as { version: string }).version;
}

/**
 * Returns the `release` of the store that `octopii node` runs, which rises with the CLI's version.
 * @param version - Such as `1.2.3`. A suffix such as `-rc.1` is ignored.
 */
export function getNodeRelease(version: string): number {
  // A release is at least 1, even for version 0.0.0.
  return version.split(/[.+-]/, 3).reduce((release, part) => release * 10_000 + Number(part), 1);
}
