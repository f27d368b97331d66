import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns the commit of the repository at `root`, followed by `-dirty` if there are uncommitted
 * changes. Returns `unknown` in a source archive, or if git is not installed.
 */
export function getCommit(root: string): string {
  // Git would otherwise find an unrelated repository around an unpacked archive.
  if (!existsSync(join(root, ".git"))) return "unknown";
  const args = ["describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"];
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.trim() : "unknown";
}

/**
 * Derives the first of `count` seeds from a commit, so that each commit runs new seeds and a rerun
 * repeats them. Uncommitted changes keep the seeds. Another `count` gives another range, so the
 * test tiers do not repeat each other.
 */
export function deriveFirstSeed(commit: string, count: number): number {
  const text = `${commit.replace(/-dirty$/, "")}/${count}`;
  return createHash("sha256").update(text).digest().readUInt32BE();
}
