import { execFileSync } from "node:child_process";

/**
 * Returns the `release`, which orders the code during a deploy: `SOURCE_DATE_EPOCH` if it
 * is set, and otherwise the time of the checked-out commit in seconds.
 */
export function readRelease(): number {
  const { NODE_ENV, SOURCE_DATE_EPOCH } = process.env;
  if (NODE_ENV === "development") return 0; // `octopii dev` numbers its own deploys.
  // Reproducible images often set the variable to 0, which orders nothing.
  let release = Number(SOURCE_DATE_EPOCH);
  if (Number.isNaN(release) || release === 0) release = Number(readCommitTime());
  const isMissingInProduction = NODE_ENV === "production" && release <= 0;
  if (Number.isSafeInteger(release) && !isMissingInProduction) return release;
  throw new Error(
    "This code has no release. Run it from a git checkout, or set " +
      "SOURCE_DATE_EPOCH to the output of `git log -1 --format=%ct` when you package it.",
  );
}

function readCommitTime(): string {
  try {
    const cwd = new URL(".", import.meta.url);
    // A service's user often does not own the checkout, which git refuses by default.
    const args = "-c safe.directory=* log -1 --no-show-signature --format=%ct".split(" ");
    return execFileSync("git", args, { cwd, encoding: "utf8", stdio: "pipe" });
  } catch {
    return "0";
  }
}
