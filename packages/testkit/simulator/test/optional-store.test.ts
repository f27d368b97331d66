import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../../../tools/shared/root.ts";
import { listPublicPackages } from "../../../../tools/shared/workspace.ts";

/**
 * Lists the modules of `@octopii/store` that an entry point imports, directly or through other
 * files. Imports of types count too, because the declarations keep them.
 */
function listStoreImports(entry: string): string[] {
  const paths = new Set([join(import.meta.dirname, "../src", entry)]);
  const found: string[] = [];
  for (const path of paths) {
    const specifiers = readFileSync(path, "utf8").matchAll(/(?<=(?:from |import[ (])")[^"]+/g);
    for (const [specifier] of specifiers) {
      if (specifier.startsWith("@octopii/store")) found.push(specifier);
      if (specifier.startsWith(".")) paths.add(join(path, "..", specifier.replace(/js$/, "ts")));
    }
  }
  return found;
}

it("imports the store's code and types only in the entry point /store", () => {
  expect(listStoreImports("index.ts")).toEqual([]);
  expect(listStoreImports("store/index.ts")).toContain("@octopii/store/admin");
});

it("does not install the store, not even through a dependency", () => {
  const manifests = listPublicPackages(repositoryRoot).map(({ manifest }) => manifest);
  const installed = new Set(["@octopii/simulator"]);
  for (const name of installed) {
    const manifest = manifests.find((it) => it.name === name);
    const peers = Object.keys(manifest?.peerDependencies ?? {});
    const required = peers.filter((peer) => !manifest?.peerDependenciesMeta?.[peer]?.optional);
    for (const other of [...Object.keys(manifest?.dependencies ?? {}), ...required])
      installed.add(other);
  }
  expect(installed).toContain("@octopii/core");
  expect(installed).not.toContain("@octopii/store");
});
