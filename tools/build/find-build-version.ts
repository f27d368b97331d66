import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Manifest, readJson } from "../shared/workspace.ts";

/**
 * Returns the version that a build of `root` reports. Only the commit with that version's tag is
 * the release, so any other gets its hash as a suffix, as in `0.1.0+1a2b3c4d`.
 * @param source - The git URL that npm is installing. Its copy of the source may lack `.git`.
 */
export function findBuildVersion(root: string, source = ""): string {
  const { version } = readJson<Manifest>(join(root, "packages/core/package.json"));
  // Without this check, git would describe a repository that happens to contain this copy.
  const runGit = (...args: string[]): string =>
    existsSync(join(root, ".git"))
      ? (spawnSync("git", args, { cwd: root, encoding: "utf8" }).stdout ?? "").trim()
      : "";
  if (runGit("tag", "--points-at", "HEAD", "--list", `v${version}`) !== "") return version;
  const commit = runGit("rev-parse", "HEAD") || /#([\da-f]{40})$/.exec(source)?.[1];
  return `${version}+${commit?.slice(0, 8) ?? "unknown"}`;
}
