import { join } from "node:path";
import { stagePackage } from "../release/stage-package.ts";
import { repositoryRoot } from "../shared/root.ts";
import { listPublicPackages } from "../shared/workspace.ts";
import { toVendored } from "./vendor-packages.ts";

/**
 * Copies the built packages to `root`/dist, where the `file:` dependencies of the root package.json
 * point. npm links each of them into the user's project under its own name.
 */
export function stageAll(root: string): void {
  const packages = listPublicPackages(repositoryRoot);
  const names = new Set(packages.map(({ manifest }) => manifest.name));
  for (const pkg of packages) {
    const manifest = toVendored(pkg.manifest, names);
    // A project gets every package, so it must not need the peers of those that it does not import.
    const peerDependenciesMeta = Object.fromEntries(
      Object.keys(manifest.peerDependencies ?? {}).map((name) => [name, { optional: true }]),
    );
    stagePackage(pkg, join(root, "dist", pkg.folder), { ...manifest, peerDependenciesMeta });
  }
}

if (import.meta.main) stageAll(repositoryRoot);
