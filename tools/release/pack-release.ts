import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { runStep } from "../shared/run.ts";
import {
  listPublicPackages,
  type Manifest,
  readJson,
  type WorkspacePackage,
} from "../shared/workspace.ts";
import { repositoryUrlVariable } from "./repository-url.ts";
import { readGitHead, stagingFolder } from "./stage-package.ts";
import type { Tarball } from "./upload.ts";

/** Whether the repository in `cwd` has changes that no version includes yet. */
export function hasChangesets(cwd: string): boolean {
  return readdirSync(join(cwd, ".changeset")).some((file) => file.endsWith(".md"));
}

/** Rejects unless the files in `cwd` are those of the version's tag, to which the READMEs link. */
export async function checkReleaseCommit(cwd: string): Promise<void> {
  if (hasChangesets(cwd))
    throw new Error(
      'A changeset is pending. Run "pnpm -C tools release:version", and commit the result.',
    );
  const changes = await runStep({ cwd }, "git", "status", "--porcelain");
  if (changes !== "") throw new Error(`Commit or remove these changes first:\n${changes}`);
  const tag = `v${readJson<Manifest>(join(cwd, "packages/core/package.json")).version}`;
  const tags = await runStep({ cwd }, "git", "tag", "--points-at", "HEAD");
  if (!tags.split("\n").includes(tag))
    throw new Error(`This commit lacks the tag ${tag}. Run "git tag ${tag}", or check it out.`);
}

/** Puts dependencies first, so that users can install what an interrupted release has published. */
export function sortByDependencies(packages: readonly WorkspacePackage[]): WorkspacePackage[] {
  const sorted = new Set<WorkspacePackage>();
  const visit = (pkg: WorkspacePackage) => {
    if (sorted.has(pkg)) return;
    const ranges = { ...pkg.manifest.dependencies, ...pkg.manifest.optionalDependencies };
    for (const other of packages) if (other.manifest.name in ranges) visit(other);
    sorted.add(pkg);
  };
  for (const pkg of packages) visit(pkg);
  return [...sorted];
}

/** Packs the built packages into `target`, with the list that `upload.ts` reads. */
export async function packRelease(repositoryUrl: string, target: string): Promise<void> {
  mkdirSync(target, { recursive: true });
  const env = { [repositoryUrlVariable]: repositoryUrl };
  const packages = sortByDependencies(listPublicPackages(repositoryRoot));
  const gitHead = readGitHead();
  const tarballs: Tarball[] = [];
  for (const { folder, directory, manifest } of packages) {
    const tarball = { id: `${manifest.name}@${manifest.version}`, file: `${folder}.tgz`, gitHead };
    console.error(`Packing ${tarball.id}`);
    // pnpm packs the folder that `prepack` fills. If the user's settings disabled that script, pnpm
    // would pack what an earlier run left there.
    rmSync(join(directory, stagingFolder), { recursive: true, force: true });
    const args = ["pack", "--config.ignore-scripts=false", "--out", join(target, tarball.file)];
    await runStep({ cwd: directory, env }, "pnpm", ...args);
    tarballs.push(tarball);
  }
  writeFileSync(join(target, "tarballs.json"), JSON.stringify(tarballs, null, 2));
}
