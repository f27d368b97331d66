import { execFileSync } from "node:child_process";

/** The last release that has no tag. Moving it forward would hide a change that breaks upgrades. */
const firstBaseline = "0b8651035aca116cab19379b4c0855a636ca450f";

/**
 * Returns the release from which users would upgrade to the working tree: the highest tag `vX.Y.Z`
 * in the history of HEAD. A prerelease promises no compatibility, so it does not count.
 */
export function findBaseline(checkout: string): { name: string; commit: string } {
  if (runGit(checkout, "rev-parse", "--is-shallow-repository") === "true")
    throw new Error(
      `${checkout} is a shallow clone, so it may lack the last release. Run "git fetch --unshallow --tags".`,
    );
  // A tag on HEAD would test the release against itself, unless the working tree has changed since.
  const isChanged = runGit(checkout, "status", "--porcelain", "--untracked-files=no") !== "";
  const filters = isChanged ? ["--merged=HEAD"] : ["--merged=HEAD", "--no-contains=HEAD"];
  const tags = runGit(checkout, "tag", "--no-column", "--sort=-version:refname", ...filters);
  const name = tags.split("\n").find((tag) => /^v\d+\.\d+\.\d+$/.test(tag)) ?? firstBaseline;
  return { name, commit: runGit(checkout, "rev-parse", "--verify", `${name}^{commit}`) };
}

function runGit(cwd: string, ...args: string[]): string {
  try {
    return execFileSync("git", args, { cwd, encoding: "utf8", stdio: "pipe" }).trim();
  } catch (cause) {
    throw new Error(
      `Cannot find the baseline: "git ${args.join(" ")}" failed in ${cwd}. Use a git clone with the whole history and its tags.`,
      { cause },
    );
  }
}
