import { readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { createSync } from "tar";
import { beforeEach, describe, expect, it } from "vitest";
import type { Manifest } from "../../shared/workspace.ts";
import { extractTarball, findReachableFiles, inspectContents } from "../tarball-contents.ts";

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
  dependencies: { "xxhash-wasm": "1.1.0", "@octopii/interfaces": "1.0.0" },
};

describe("inspectContents", () => {
  const good: Record<string, string> = {
    "package.json": JSON.stringify(manifest),
    "README.md": "# Sample\n",
    LICENSE: "…",
    "docs/install.md": "# Install\n",
    "dist/index.js": `import { a } from "./chunk-A.js";\nimport x from "xxhash-wasm";\nimport { createHash } from "node:crypto";\n`,
    "dist/chunk-A.js": "export const a = 1;\n",
    "dist/index.d.ts": `export type { A } from "./types.js";\nexport type { B } from "@octopii/interfaces";\n`,
    "dist/types.d.ts": "export type A = 1;\n",
    "dist/conformance/index.js": "export {};\n",
    "dist/conformance/index.d.ts": "export {};\n",
    "dist/main.js": "#!/usr/bin/env node\n",
  };
  const problems = (changes: Record<string, string | null>) => {
    const files = Object.entries({ ...good, ...changes }).filter(
      (entry): entry is [string, string] => entry[1] !== null,
    );
    return inspectContents(new Map(files.map(([path, text]) => [path, Buffer.from(text)])));
  };

  it("accepts a valid package", () => {
    expect(problems({})).toEqual([]);
  });

  it.each(["dependencies", "optionalDependencies", "peerDependencies"])(
    "rejects a range for one of our packages in %s",
    (field) => {
      const ranges = { ...manifest.dependencies, "@octopii/raft": "^1.0.0" };
      expect(
        problems({ "package.json": JSON.stringify({ ...manifest, [field]: ranges }) }),
      ).toEqual(["the packed package.json must pin @octopii/raft to 1.0.0, not ^1.0.0"]);
    },
  );

  it("allows a bundled package only in declarations that no entry point reaches", () => {
    const devDependencies = { "@octopii/common": "0.0.0" };
    const declaration = `export type { A } from "@octopii/common";`;
    expect(
      problems({
        "package.json": JSON.stringify({ ...manifest, devDependencies }),
        "dist/internal.d.ts": declaration,
        "dist/types.d.ts": declaration,
      }),
    ).toEqual(["dist/types.d.ts imports @octopii/common, which package.json does not depend on"]);
  });

  it.each<[Record<string, string | null>, string]>([
    [{ LICENSE: null }, "LICENSE is missing"],
    [{ "README.md": null }, "README.md is missing"],
    [{ "dist/conformance/index.d.ts": null }, "dist/conformance/index.d.ts is missing"],
    [{ "dist/main.js": null }, "dist/main.js is missing"],
    [{ "dist/.tsbuildinfo": "{}" }, "dist/.tsbuildinfo must not be published"],
    [{ "src/index.ts": "" }, "src/index.ts must not be published"],
    [{ "dist/main.js.map": "" }, "dist/main.js.map must not be published"],
    [{ "dist/main.js": "//# sourceMappingURL=main.js.map" }, "dist/main.js refers to a source map"],
    [{ "test/a.test.ts": "" }, "test/a.test.ts must not be published"],
    [
      { "dist/chunk-A.js": null },
      "dist/index.js imports ./chunk-A.js, which is not in the package",
    ],
    [
      { "dist/types.d.ts": null },
      "dist/index.d.ts imports ./types.js, which is not in the package",
    ],
    [
      { "dist/main.js": `import "@octopii/system";` },
      "dist/main.js imports @octopii/system, which package.json does not depend on",
    ],
    [
      { "dist/main.js": `import("cbor-x/decode");` },
      "dist/main.js imports cbor-x/decode, which package.json does not depend on",
    ],
    [
      { "dist/types.d.ts": `export type A = import("@octopii/system").B;` },
      "dist/types.d.ts imports @octopii/system, which package.json does not depend on",
    ],
    [
      {
        "package.json": JSON.stringify({
          ...manifest,
          exports: {
            ".": {
              "octopii-source": "./src/index.ts",
              types: "./dist/index.d.ts",
              default: "./dist/index.js",
            },
          },
        }),
      },
      "the packed package.json has the export condition octopii-source",
    ],
    [{ "dist/main.js": `import "fs";` }, "dist/main.js imports fs: write node:fs"],
    [
      {
        "package.json": JSON.stringify({ ...manifest, peerDependencies: { piscina: "catalog:" } }),
      },
      "the packed package.json has the unresolved range catalog: for piscina",
    ],
  ])("rejects %j", (changes, problem) => {
    expect(problems(changes)).toEqual([problem]);
  });
});

describe("extractTarball", () => {
  let directory = "";

  beforeEach(() => {
    directory = createTestDirectory({ "package/a.js": "x".repeat(600), "package/d/b": "" });
  });

  function pack(paths: string[], gzip: boolean): string {
    const file = join(directory, "archive");
    createSync({ file, cwd: directory, gzip }, paths);
    return file;
  }

  it("extracts files and returns them by path", () => {
    const files = extractTarball(
      pack(["package/a.js", "package/d/b"], true),
      join(directory, "out"),
    );
    expect([...files].map(([path, bytes]) => [path, bytes.length])).toEqual([
      ["a.js", 600],
      ["d/b", 0],
    ]);
    expect(readFileSync(join(directory, "out/a.js"))).toHaveLength(600);
  });

  it("rejects an entry that is not a regular file", () => {
    expect(() => extractTarball(pack(["package/d"], true), join(directory, "out"))).toThrow(
      "only files are expected",
    );
  });

  it("rejects a truncated tarball", () => {
    const file = pack(["package/a.js"], false);
    truncateSync(file, 1024);
    expect(() => extractTarball(file, join(directory, "out"))).toThrow(/truncated/i);
  });
});

it("finds the files that the entry points use, and no output of earlier builds", () => {
  const used: Record<string, string> = {
    "dist/index.js": `import "./chunk-A.js"; export const load = () => import("./lazy.js");`,
    "dist/chunk-A.js": `import "./chunk-B.js"; import "node:fs";`,
    "dist/chunk-B.js": `import "./chunk-A.js";`,
    "dist/lazy.js": `new URL("./worker.js", import.meta.url);`,
    "dist/worker.js": "",
    "dist/main.js": "",
    "dist/index.d.ts": `export * from "./inner/deep.js";`,
    "dist/inner/deep.d.ts": "",
  };
  const sample = {
    name: "@octopii/sample",
    version: "1.0.0",
    exports: { ".": { types: "./dist/index.d.ts", default: "./dist/index.js" } },
    bin: { sample: "./dist/main.js" },
  };
  const found = findReachableFiles(sample, (path) => used[path] ?? "");
  expect(found).toEqual(new Set(Object.keys(used)));
});
