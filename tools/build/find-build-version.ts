import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Manifest, readJson } from "../shared/workspace.ts";

/**
 * Returns the version that a build of `root` reports. Only the unchanged commit with that version's
 * tag is the release, so any other build gets its commit as a suffix, as in `0.1.0+1a2b3c4d`.
 * @param source - Ends in `#COMMIT`, for a copy without `.git`, as npm and Docker make.
 */
export function findBuildVersion(root: string, source = ""): string {
  const { version } = readJson<Manifest>(join(root, "packages/core/package.json"));
  // Without this check, git would describe a repository that happens to contain this copy.
  const runGit = (...args: string[]): string =>
    existsSync(join(root, ".git"))
      ? (spawnSync("git", args, { cwd: root, encoding: "utf8" }).stdout ?? "").trim()
      : "";
  const isTagged = runGit("tag", "--points-at", "HEAD", "--list", `v${version}`) !== "";
  if (isTagged && runGit("status", "--porcelain", "--untracked-files=no") === "") return version;
  const commit = runGit("rev-parse", "HEAD") || /#([\da-f]{7,40})$/.exec(source)?.[1];
  return `${version}+${commit?.slice(0, 8) ?? "unknown"}`;
}
