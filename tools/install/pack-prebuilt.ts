import { copyFileSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseCommandLine } from "../shared/command-line.ts";
import { callerDirectory, repositoryRoot } from "../shared/root.ts";
import { runStep, scriptCommand } from "../shared/run.ts";
import { type Manifest, readJson } from "../shared/workspace.ts";
import { stageAll } from "./stage-all.ts";
import { listOwnNames } from "./vendor-packages.ts";

/**
 * Packs what an install from the git URL would build, without the script that builds it.
 * @returns The path of the tarball, which is in `destination`.
 */
export async function packPrebuilt(destination: string): Promise<string> {
  using staging = mkdtempDisposableSync(join(tmpdir(), "octopii-pack-"));
  const cwd = staging.path;
  stageAll(cwd);
  copyFileSync(join(repositoryRoot, "LICENSE"), join(cwd, "LICENSE"));
  const root = readJson<Manifest>(join(repositoryRoot, "package.json"));
  // npm links a `file:` dependency of a tarball to the unpacked folder, but later validates the
  // link against the folder of the tarball itself, so `npm ls` and `npm sbom` would fail. This
  // field makes them accept the package by its version. With "*", an upgrade would keep old copies.
  const acceptDependencies = Object.fromEntries(
    listOwnNames(root.dependencies).map((name) => [name, root.version]),
  );
  const manifest = { ...root, acceptDependencies, scripts: undefined, devEngines: undefined };
  writeFileSync(join(cwd, "package.json"), JSON.stringify(manifest, null, 2));
  mkdirSync(destination, { recursive: true });
  await runStep({ cwd }, "npm", "pack", "--pack-destination", destination);
  return join(destination, `${root.name}-${root.version}.tgz`);
}

if (import.meta.main) {
  const { values } = parseCommandLine(
    `Usage: pnpm release:pack [--out DIR]

Builds all packages, and packs them into one file for "npm install ./octopii-VERSION.tgz".

  --out DIR   the folder for that file (default: the current one)`,
    { out: { type: "string" } },
  );
  console.error("Building the packages.");
  const [node, args] = scriptCommand("tools/build/main.ts");
  await runStep({ cwd: repositoryRoot }, node, ...args);
  console.log(`Packed ${await packPrebuilt(resolve(callerDirectory, String(values.out ?? ".")))}`);
}
