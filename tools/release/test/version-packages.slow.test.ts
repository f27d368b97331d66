import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { listPackages, listPublicPackages } from "../../shared/workspace.js";
import { versionPackages } from "../version-packages.js";

it("raises all packages by one minor version and extends the changelog", async () => {
  const root = mkdtempSync(join(tmpdir(), "octopii-version-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const manifests = listPackages(repositoryRoot).map((p) => `${p.path}/package.json`);
  for (const path of [
    "package.json",
    "pnpm-workspace.yaml",
    ".changeset/config.json",
    ...manifests,
  ])
    cpSync(join(repositoryRoot, path), join(root, path));
  // rpc has a peer dependency on this package, which by default causes a major release.
  const changeset = '---\n"@octopii/transport-tcp": minor\n---\n\nTwo\nlines.\n';
  writeFileSync(join(root, ".changeset/change.md"), changeset);
  const [major, minor] = listPublicPackages(root)[0]?.manifest.version.split(".") ?? [];
  const next = `${major}.${Number(minor) + 1}.0`;
  const changelog = join(root, "CHANGELOG.md");
  writeFileSync(changelog, `# Changelog\n\n## ${next} (unreleased)\n\nNotes.\n\n## Older\n`);

  expect(await versionPackages(root)).toBe(next);
  // A tagged commit has no changesets, and `pnpm release:check` must leave its version alone.
  expect(await versionPackages(root)).toBe(next);
  expect(readFileSync(changelog, "utf8")).toBe(
    `# Changelog\n\n## ${next}\n\n- Two\n  lines.\n\nNotes.\n\n## Older\n`,
  );
});
