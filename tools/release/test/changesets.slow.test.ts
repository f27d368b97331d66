import { cpSync, globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { listFiles } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { runStep } from "../../shared/run.ts";
import { listPackages, readJson } from "../../shared/workspace.ts";

it("raises all packages by one minor version, and leaves the one changelog", async () => {
  const root = createTestDirectory();
  const manifests = listFiles(repositoryRoot, ".", (path) => path.endsWith("package.json"));
  // The pending changesets are included, because one that names an ignored package stops a release.
  for (const path of ["pnpm-workspace.yaml", ".changeset", ...manifests])
    cpSync(join(repositoryRoot, path), join(root, path), { recursive: true });
  // rpc has a peer dependency on this package, which must not cause a major release.
  const changeset = '---\n"@octopii/transport-tcp": minor\n---\n\nA change.\n';
  writeFileSync(join(root, ".changeset/change.md"), changeset);
  const [major, minor] = readJson<{ version: string }>(join(root, "package.json")).version.split(
    ".",
  );

  await runStep({ cwd: root }, "changeset", "version");
  const versions = listPackages(root).map(({ manifest }) => manifest.version);
  expect(new Set(versions)).toEqual(new Set([`${major}.${Number(minor) + 1}.0`]));
  expect(globSync("**/CHANGELOG.md", { cwd: root })).toEqual([]);
});
