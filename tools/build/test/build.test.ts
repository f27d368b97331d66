import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { base } from "../../../tsup.base.js";
import { repositoryRoot } from "../../shared/root.js";
import { listPackages, type Manifest, readJson } from "../../shared/workspace.js";
import { prune } from "../prune.js";

describe("turbo.json", () => {
  const { tasks } = readJson<{ tasks: Record<string, { dependsOn?: string[] }> }>(
    join(repositoryRoot, "turbo.json"),
  );
  const packages = listPackages(repositoryRoot).map((pkg) => pkg.manifest);

  it("builds every public package before checking the tarballs", () => {
    for (const { name } of packages.filter((pkg) => pkg.private !== true))
      expect(tasks["//#check:packages"]?.dependsOn).toContain(`${name}#build`);
  });

  it("rebuilds a package when a private package that it bundles changes", () => {
    for (const { name, dependencies, devDependencies } of packages) {
      const used = { ...dependencies, ...devDependencies };
      for (const bundled of packages.filter((pkg) => pkg.private === true && pkg.name in used)) {
        expect((tasks[`${name}#build`] ?? tasks.build)?.dependsOn, name).toContain(
          `${bundled.name}#build`,
        );
        expect(base.noExternal).toContain(bundled.name);
      }
    }
  });
});

const manifest: Manifest = {
  name: "@octopii/sample",
  version: "1.0.0",
  exports: {
    ".": { types: "./dist/index.d.ts", default: "./dist/index.js" },
    "./conformance": {
      types: "./dist/conformance/index.d.ts",
      default: "./dist/conformance/index.js",
    },
    "./package.json": "./package.json",
  },
  bin: { sample: "./dist/main.js" },
  dependencies: { "xxhash-wasm": "1.1.0", "@octopii/interfaces": "^1.0.0" },
};

describe("prune", () => {
  let directory = "";

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "octopii-prune-"));
  });

  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  it("removes only stale chunks and declarations", () => {
    const kept = {
      "src/index.ts": "",
      "src/inner/deep.ts": "",
      "dist/index.js": `import "./chunk-A.js";\nexport const load = () => import("./lazy.js");\n`,
      "dist/index.js.map": "{}",
      "dist/chunk-A.js": `import "./chunk-B.js";`,
      "dist/chunk-B.js": `import "./chunk-A.js";`,
      "dist/lazy.js": `new URL("./worker.js", import.meta.url);`,
      "dist/worker.js": "",
      "dist/main.js": "",
      "dist/conformance/index.js": `import "../chunk-A.js";`,
      "dist/index.d.ts": "",
      "dist/inner/deep.d.ts.map": "",
      "dist/.tsbuildinfo": "{}",
    };
    const stale = [
      "dist/chunk-OLD.js",
      "dist/chunk-OLD.js.map",
      "dist/gone.d.ts",
      "dist/inner/gone.d.ts.map",
    ];
    for (const [path, text] of [
      ...Object.entries(kept),
      ...stale.map((path): [string, string] => [path, ""]),
    ]) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), text);
    }
    expect(prune({ directory, manifest }).sort()).toEqual([...stale].sort());
    expect(Object.keys(kept).filter((path) => !existsSync(join(directory, path)))).toEqual([]);
    expect(prune({ directory, manifest })).toEqual([]);
  });
});
