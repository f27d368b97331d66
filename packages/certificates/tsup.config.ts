import { readdirSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

// As dependencies, these would add 18 packages to programs that only read certificates.
const bundled = ["@peculiar/x509", "reflect-metadata"];

/** Returns the licenses of the bundled packages and of their dependencies. */
function collectLicenses(): string {
  const directories = new Set(bundled.map((name) => realpathSync(join("node_modules", name))));
  const notices: string[] = [];
  for (const directory of directories) {
    const read = (file: string) => readFileSync(join(directory, file), "utf8");
    const { name, version, dependencies, peerDependencies } = JSON.parse(read("package.json"));
    const files = readdirSync(directory).filter((file) => /^licen[cs]e|notice/i.test(file));
    if (files.length === 0) throw new Error(`${name} has no license file to bundle.`);
    notices.push(`${name} ${version}`, ...files.map(read));
    // pnpm links the dependencies of a package beside it.
    for (const dependency of Object.keys({ ...dependencies, ...peerDependencies }))
      directories.add(realpathSync(join(directory.slice(0, -name.length), dependency)));
  }
  return notices.join("\n\n").replaceAll("*/", "");
}

let hasLicenses = false;

export default defineConfig({
  ...base,
  entry: ["src/index.ts"],
  noExternal: [...(base.noExternal ?? []), ...bundled],
  esbuildOptions(options) {
    // Unused code can be removed only from ES modules.
    options.mainFields = ["module", "main"];
  },
  plugins: [
    {
      name: "licenses",
      renderChunk(code, { path }) {
        // esbuild names the source of each module in a comment.
        if (!path.endsWith(".js") || !code.includes("node_modules/@peculiar/x509/")) return null;
        hasLicenses = true;
        return { code: `${code}\n/*!\n${collectLicenses()}\n*/\n` };
      },
      buildEnd() {
        if (!hasLicenses) throw new Error("Found no chunk of @peculiar/x509 to add licenses to.");
      },
    },
  ],
});
