import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { listPackages, listPublicPackages } from "../../shared/workspace.js";
import { runStep } from "../run-step.js";

it("raises all packages by one minor version and extends the changelog", async () => {
  const root = mkdtempSync(join(tmpdir(), "octopii-version-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const manifests = listPackages(repositoryRoot).map((p) => `${p.path}/package.json`);
  manifests.push("tools/test-helpers/package.json");
  // The pending changesets are included, because one that names a private package stops a release.
  for (const path of ["package.json", "pnpm-workspace.yaml", ".changeset", ...manifests])
    cpSync(join(repositoryRoot, path), join(root, path), { recursive: true });
  // rpc has a peer dependency on this package, which by default causes a major release.
  const changeset = '---\n"@octopii/transport-tcp": minor\n---\n\nTwo\nlines.\n';
  writeFileSync(join(root, ".changeset/change.md"), changeset);
  const [major, minor] = listPublicPackages(root)[0]?.manifest.version.split(".") ?? [];
  const next = `${major}.${Number(minor) + 1}.0`;

  await runStep({ cwd: root }, "changeset", "version");
  const versions = listPublicPackages(root).map(({ manifest }) => manifest.version);
  expect(new Set(versions)).toEqual(new Set([next]));
  const changelog = readFileSync(join(root, "packages/transport-tcp/CHANGELOG.md"), "utf8");
  expect(changelog).toContain("- Two\n  lines.");
});
