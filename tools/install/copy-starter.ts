import { cpSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { type Manifest, readJson } from "../shared/workspace.ts";
import { declineInstallScripts, type Project } from "./install-packages.ts";
import { listOwnNames, resolveThirdParty, type Selection } from "./vendor-packages.ts";

const projectFiles = [".dockerignore", ".gitignore", "Dockerfile", "compose.yaml", "tsconfig.json"];
const serviceFiles = [...projectFiles, "create-service.sh", "vitest.config.ts"];

/**
 * The folders of `examples` that `create-app` can copy. `files` come from the template's own
 * folder, and `starterFiles` from the starter's.
 */
export const templates = {
  starter: {
    files: ["src"],
    starterFiles: serviceFiles,
    installScripts: [],
    descriptions: { dev: "runs three nodes", test: "simulates them under faults" },
  },
  core: {
    files: ["src"],
    starterFiles: serviceFiles,
    installScripts: [],
    descriptions: { dev: "runs three nodes", test: "simulates them under faults" },
  },
  nextjs: {
    files: [...projectFiles, "app", "lib", "scripts", "instrumentation.ts", "next.config.ts"],
    starterFiles: [],
    installScripts: ["esbuild"],
    descriptions: { dev: "serves the application", test: "tests its store" },
  },
};
export type Template = keyof typeof templates;

/**
 * Copies a template to an empty or missing directory.
 * @returns the packages to vendor, which its `package.json` does not list yet.
 */
export function copyStarter({ directory, manager }: Project, name: Template): Selection {
  const template = join(repositoryRoot, "examples", name);
  const { files, starterFiles, installScripts } = templates[name];
  const existing = existsSync(directory) ? readdirSync(directory) : [];
  const obstacle = existing.find((name) => name !== ".git");
  if (obstacle !== undefined)
    throw new Error(
      `${directory} is not empty: it contains ${obstacle}. Choose another directory, or add ` +
        "the packages to that project with install-into.",
    );
  for (const file of ["README.md", "test", ...files])
    cpSync(join(template, file), join(directory, file), { recursive: true });
  for (const file of starterFiles)
    cpSync(join(repositoryRoot, "examples/starter", file), join(directory, file));
  const source = readJson<Manifest>(join(template, "package.json"));
  const manifest = {
    name: basename(directory)
      .toLowerCase()
      .replace(/[^a-z0-9-]+/g, "-"),
    private: true,
    type: source.type,
    engines: source.engines,
    scripts: source.scripts,
    dependencies: resolveThirdParty(source.dependencies),
    devDependencies: resolveThirdParty(source.devDependencies),
    // npm warns about an install script until the project decides about it.
    allowScripts: Object.fromEntries(installScripts.map((name) => [name, false])),
  };
  writeFileSync(join(directory, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  if (manager === "pnpm" && installScripts.length > 0)
    declineInstallScripts(directory, installScripts);
  return {
    dependencies: listOwnNames(source.dependencies),
    devDependencies: listOwnNames(source.devDependencies),
  };
}
