import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { stagingFolder } from "../release/stage-package.ts";
import { isTypeScript, listFiles } from "../shared/files.ts";
import {
  listPackages,
  readJson,
  sourceCondition,
  toSourcePath,
  type WorkspacePackage,
} from "../shared/workspace.ts";

/** Checks the manifest, the license and the project references of each package. */
export function inspectPackages(root: string): string[] {
  return listPackages(root).flatMap((pkg) =>
    [...inspectManifest(root, pkg), ...inspectReferences(root, pkg)].map(
      (problem) => `${pkg.path}: ${problem}`,
    ),
  );
}

function inspectManifest(root: string, pkg: WorkspacePackage): string[] {
  const { folder, path, directory, manifest } = pkg;
  const { license, type, engines } = readJson<Record<string, object>>(join(root, "package.json"));
  const testOption = existsSync(join(directory, "test")) ? "" : " --passWithNoTests";
  const expected = {
    name: `@octopii/${folder}`,
    license,
    type,
    engines,
    sideEffects: false,
    // `pnpm -C tools release:publish` adds it to the packed manifest.
    repository: undefined,
    scripts: {
      ...(manifest.scripts as object),
      test: `pnpm -w run test:unit ${path}/${testOption}`,
      ...(manifest.private !== true && {
        prepack: `node ${posix.relative(path, "tools/release/prepack.ts")}`,
      }),
    },
    ...(manifest.private !== true && {
      files: ["dist", "!dist/.tsbuildinfo", "README.md", "LICENSE"],
      publishConfig: { access: "public", directory: stagingFolder, linkDirectory: false },
    }),
  };
  const problems = Object.entries(expected)
    .filter(([field, value]) => !isDeepStrictEqual(manifest[field], value))
    .map(([field, value]) => `"${field}" in package.json must be ${JSON.stringify(value)}`);
  // Without the condition, tests would silently run the package's last build.
  for (const [subpath, target] of Object.entries(manifest.exports ?? {})) {
    if (manifest.private === true || typeof target === "string") continue;
    const source = [sourceCondition, `./${toSourcePath(target.default ?? "")}`];
    if (!isDeepStrictEqual(Object.entries(target)[0], source))
      problems.push(`the export "${subpath}" must begin with "${source.join('": "')}"`);
  }
  const copy = join(directory, "LICENSE");
  const isCopied =
    existsSync(copy) && readFileSync(copy).equals(readFileSync(join(root, "LICENSE")));
  if (manifest.private !== true && !isCopied)
    problems.push("LICENSE must be a copy of the one at the root");
  return problems;
}

/** Without a project reference, `tsc -b` could read stale declarations from an earlier build. */
function inspectReferences(root: string, pkg: WorkspacePackage): string[] {
  const imported: string[] = listFiles(root, `${pkg.path}/src`, isTypeScript).flatMap(
    (path) =>
      readFileSync(join(root, path), "utf8").match(
        /(?<=^(?:import|export|}).* from "@octopii\/)[^/"]+/gm,
      ) ?? [],
  );
  const findMissing = (config: string, path: string) =>
    readFileSync(join(root, config), "utf8").includes(`"${path}"`)
      ? []
      : [`add { "path": "${path}" } to the references of ${config}`];
  return [
    ...findMissing("tsconfig.json", pkg.path),
    ...findMissing("tsconfig.workspace.json", pkg.path),
    ...listPackages(root)
      .filter(({ folder }) => folder !== pkg.folder && imported.includes(folder))
      .flatMap(({ path }) =>
        findMissing(`${pkg.path}/tsconfig.json`, posix.relative(pkg.path, path)),
      ),
  ];
}
