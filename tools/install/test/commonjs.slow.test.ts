import { dirname, join } from "node:path";
import { compileFunction } from "node:vm";
import { expect, it } from "vitest";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { listEntries, listPublicPackages } from "../../shared/workspace.ts";

/** Matches a static import or an export list, in the form that the build writes. */
const declaration = /^(?:import |export [{*])[^;]*;$/gm;

// Jest wraps each file in a function, which can have no `import.meta` and no top-level `await`.
it("loads no file that Jest cannot convert to CommonJS, except in the CLI", () => {
  const files = new Set<string>();
  for (const { folder, directory, manifest } of listPublicPackages(repositoryRoot)) {
    if (folder === "cli") continue;
    for (const { file } of listEntries(manifest)) files.add(join(directory, file));
  }
  const entryCount = files.size;
  for (const file of files) {
    const source = readText(file);
    expect(() => compileFunction(source.replace(declaration, "")), file).not.toThrow();
    for (const statement of source.match(declaration) ?? []) {
      const relative = /"(\.[^"]+)";$/.exec(statement)?.[1];
      if (relative !== undefined) files.add(join(dirname(file), relative));
    }
  }
  expect(files.size).toBeGreaterThan(entryCount);
});
