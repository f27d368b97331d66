import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { listRequiredPeers, resolveThirdParty } from "../../install/vendor-packages.ts";
import { listFiles, readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { listPublicPackages } from "../../shared/workspace.ts";
import { readExample } from "../read-example.ts";

/** docs/dependencies.md names the internals that the packages use. */
const pinned = ["@matrixai/quic", "lmdb", "xxhash-wasm"];
const packages = listPublicPackages(repositoryRoot);

describe.for(packages)("$folder", ({ path, directory, manifest }) => {
  const readme = join(directory, "README.md");

  it("has the project's keyword and some of its own", () => {
    expect(manifest.keywords).toContain("octopii");
    expect(manifest.keywords).not.toHaveLength(1);
  });

  it("pins only the dependencies whose internals it uses", () => {
    for (const [name, range] of Object.entries(resolveThirdParty(manifest.dependencies)))
      expect(range, name).toMatch(pinned.includes(name) ? /^\d/ : /^\^/);
  });

  it("has a peer dependency on each library in its public API", () => {
    for (const report of listFiles(repositoryRoot, path, (file) => file.endsWith(".api.md"))) {
      const text = readText(report);
      for (const [, name] of text.matchAll(/^import .* '(?!node:|@octopii)((@[^/]+\/)?[^/']+)/gm))
        expect(Object.keys(manifest.peerDependencies ?? {}), report).toContain(name);
    }
  });

  it("leaves no required peer for the package manager to install", () => {
    for (const [peer] of listRequiredPeers(manifest)) {
      expect(readExample(readme).packages).toContain(peer);
      for (const { manifest: other } of packages)
        if (other.dependencies?.[manifest.name] !== undefined)
          expect({ ...other.dependencies, ...other.peerDependencies }).toHaveProperty([peer]);
    }
  });

  it("links to the settings for CommonJS and Jest", () => {
    for (const anchor of ["use-a-commonjs-project", "use-jest"])
      expect(readText(readme)).toContain(`docs/install.md#${anchor})`);
  });
});
