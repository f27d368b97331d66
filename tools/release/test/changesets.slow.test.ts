import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { runStep } from "../../shared/run.ts";
import { listPackages, listPublicPackages } from "../../shared/workspace.ts";

it("raises all packages by one minor version and extends the changelog", async () => {
  const root = createTestDirectory();
  const manifests = listPackages(repositoryRoot).map((p) => `${p.path}/package.json`);
  manifests.push("tools/test-helpers/package.json");
  // The pending changesets are included, because one that names a private package stops a release.
  for (const path of ["package.json", "pnpm-workspace.yaml", ".changeset", ...manifests])
    cpSync(join(repositoryRoot, path), join(root, path), { recursive: true });
  // rpc has a peer dependency on this package, which must not cause a major release.
  const changeset = '---\n"@octopii/transport-tcp": minor\n---\n\nTwo\nlines.\n';
  writeFileSync(join(root, ".changeset/change.md"), changeset);
  const [major, minor] = listPublicPackages(root)[0]?.manifest.version.split(".") ?? [];
  const next = `${major}.${Number(minor) + 1}.0`;

  await runStep({ cwd: root }, "changeset", "version");
  const versions = listPublicPackages(root).map(({ manifest }) => manifest.version);
  expect(new Set(versions)).toEqual(new Set([next]));
  const changelog = readText(root, "packages/transport-tcp/CHANGELOG.md");
  expect(changelog).toContain("- Two\n  lines.");
});
