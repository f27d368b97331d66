import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listPublicPackages } from "../shared/workspace.js";
import { runStep } from "./run-step.js";

/**
 * Applies the changesets of the repository at `root` and returns the version that its packages
 * share. The summaries go to the root CHANGELOG.md, because changesets can only write one changelog
 * per package.
 */
export async function versionPackages(root: string): Promise<string> {
  const summaries = readdirSync(join(root, ".changeset"))
    .filter((name) => name.endsWith(".md"))
    .sort()
    .map((name) => readFileSync(join(root, ".changeset", name), "utf8"))
    .map((text) => text.replace(/^---\n[\s\S]*?^---\n/m, "").trim());
  if (summaries.length > 0) await runStep({ cwd: root }, "changeset", "version");

  const versions = new Set(listPublicPackages(root).map(({ manifest }) => manifest.version));
  const [version] = versions;
  if (version === undefined || versions.size > 1) {
    throw new Error(
      `The packages have the versions ${[...versions].join(", ")}. Check "fixed" in .changeset/config.json.`,
    );
  }
  if (summaries.length > 0) {
    const path = join(root, "CHANGELOG.md");
    writeFileSync(path, addRelease(readFileSync(path, "utf8"), version, summaries));
  }
  return version;
}

/** Adds a section above the others. It takes over the notes under "## VERSION (unreleased)". */
function addRelease(changelog: string, version: string, summaries: readonly string[]): string {
  const start = changelog.indexOf("\n## ") + 1;
  const items = summaries.map((summary) => `- ${summary.replace(/\n(?=.)/g, "\n  ")}\n`).join("");
  const rest = changelog.slice(start).replace(`## ${version} (unreleased)\n\n`, "");
  return `${changelog.slice(0, start)}## ${version}\n\n${items}\n${rest}`;
}
