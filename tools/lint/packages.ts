/** Rules for the manifest and the files of each package. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { listImports } from "../build/prune.js";
import { listFiles } from "../shared/files.js";
import {
  listPackages,
  type Manifest,
  readJson,
  type WorkspacePackage,
} from "../shared/workspace.js";
import type { Finding } from "./finding.js";
import { parse, walk } from "./syntax.js";

const nodeRange = ">=20.19";

/**
 * Checks manifests, required files, project references and the release group, and that `interfaces`
 * contains only types.
 */
export function inspectPackages(root: string): Finding[] {
  const packages = listPackages(root);
  const privateNames = packages
    .filter(({ manifest }) => manifest.private === true)
    .map(({ manifest }) => manifest.name);
  return [
    ...packages.flatMap((pkg) => [
      ...inspectManifest(pkg, privateNames),
      ...inspectFiles(root, pkg),
      ...inspectReferences(root, pkg),
    ]),
    ...inspectSolution(root, packages),
    ...inspectRelease(root, packages),
    ...inspectInterfaces(root),
  ];
}

function toFindings(
  where: string,
  rule: string,
  checks: readonly (readonly [boolean, string])[],
): Finding[] {
  return checks.filter(([good]) => !good).map(([, message]) => ({ where, rule, message }));
}

function inspectManifest(
  { folder, manifest }: WorkspacePackage,
  privateNames: readonly string[],
): Finding[] {
  const repository = manifest.repository as { directory?: string; url?: string } | undefined;
  const engines = manifest.engines as { node?: string } | undefined;
  const shared: [boolean, string][] = [
    [
      manifest.name === `@octopii/${folder}`,
      `"name" must be "@octopii/${folder}", to match its folder`,
    ],
    [typeof manifest.description === "string", `"description" is missing`],
    [manifest.type === "module", `"type" must be "module"`],
    [manifest.license === "Apache-2.0", `"license" must be "Apache-2.0"`],
    [manifest.sideEffects === false, `"sideEffects" must be false`],
    [engines?.node === nodeRange, `"engines.node" must be "${nodeRange}"`],
    [
      repository?.directory === `packages/${folder}`,
      `"repository.directory" must be "packages/${folder}"`,
    ],
    [manifest.exports?.["."] !== undefined, `"exports" needs an entry "."`],
    [manifest.exports?.["./package.json"] === "./package.json", `"exports" needs "./package.json"`],
    [
      !("main" in manifest || "types" in manifest || "module" in manifest),
      `remove "main", "module" and "types"; use only "exports"`,
    ],
    ...Object.entries(manifest.exports ?? {}).map(([subpath, target]): [boolean, string] => [
      typeof target === "string"
        ? target.endsWith(".json")
        : Object.keys(target).join() === "types,default",
      `"exports" of "${subpath}" must be { "types", "default" }, in this order`,
    ]),
  ];
  return toFindings(
    `packages/${folder}/package.json`,
    "manifest",
    manifest.private === true ? shared : [...shared, ...checkPublicFields(manifest, privateNames)],
  );
}

function checkPublicFields(
  manifest: Manifest,
  privateNames: readonly string[],
): [boolean, string][] {
  const files = manifest.files;
  const shipped = ["dist", "!dist/.tsbuildinfo", "src", "README.md", "LICENSE"];
  const publishing = manifest.publishConfig as { access?: string } | undefined;
  return [
    [
      Array.isArray(files) && shipped.join() === files.join(),
      `"files" must be ${JSON.stringify(shipped)}`,
    ],
    [publishing?.access === "public", `"publishConfig.access" must be "public"`],
    ...privateNames.map((name): [boolean, string] => [
      manifest.dependencies?.[name] === undefined,
      `${name} is private and bundled; move it to "devDependencies"`,
    ]),
  ];
}

function inspectFiles(root: string, { folder, directory, manifest }: WorkspacePackage): Finding[] {
  const text = (path: string) => (existsSync(path) ? readFileSync(path, "utf8") : null);
  const readme = text(join(directory, "README.md"));
  return toFindings(`packages/${folder}`, "package-files", [
    [
      manifest.private === true || text(join(directory, "LICENSE")) === text(join(root, "LICENSE")),
      "LICENSE must be a copy of the one at the root",
    ],
    [readme !== null, "README.md is missing"],
    [
      readme?.startsWith(`# ${manifest.name}\n`) ?? true,
      `README.md must begin with "# ${manifest.name}"`,
    ],
    [existsSync(join(directory, "tsup.config.ts")), "tsup.config.ts is missing"],
    [existsSync(join(directory, "tsconfig.json")), "tsconfig.json is missing"],
  ]);
}

interface TypeScriptConfig {
  readonly references?: readonly { readonly path: string }[];
}

/** Without a project reference, `tsc -b` could read stale declarations from an earlier build. */
function inspectReferences(root: string, { folder, directory }: WorkspacePackage): Finding[] {
  const config = join(directory, "tsconfig.json");
  if (!existsSync(config)) return [];
  const named = new Set(
    (readJson<TypeScriptConfig>(config).references ?? []).map(({ path }) =>
      path.replace("../", ""),
    ),
  );
  const imported = new Set<string>();
  for (const path of listFiles(root, `packages/${folder}/src`, (file) => file.endsWith(".ts"))) {
    for (const specifier of listImports(readFileSync(join(root, path), "utf8"))) {
      const other = /^@octopii\/([^/]+)/.exec(specifier)?.[1];
      if (other !== undefined && other !== folder) imported.add(other);
    }
  }
  const missing = [...imported].filter((other) => !named.has(other));
  return missing.map((other) => ({
    where: `packages/${folder}/tsconfig.json`,
    rule: "reference",
    message: `the source imports @octopii/${other}: add { "path": "../${other}" } to "references"`,
  }));
}

function inspectSolution(root: string, packages: readonly WorkspacePackage[]): Finding[] {
  return ["tsconfig.json", "tsconfig.workspace.json"].flatMap((file) => {
    const named = new Set(
      (readJson<TypeScriptConfig>(join(root, file)).references ?? []).map(({ path }) => path),
    );
    const checks = packages.map(({ folder }): [boolean, string] => [
      named.has(`packages/${folder}`),
      `add { "path": "packages/${folder}" } to "references"`,
    ]);
    return toFindings(file, "reference", checks);
  });
}

/** All published packages share one version, so they must be in the same fixed group. */
function inspectRelease(root: string, packages: readonly WorkspacePackage[]): Finding[] {
  const { fixed = [] } = readJson<{ fixed?: readonly (readonly string[])[] }>(
    join(root, ".changeset/config.json"),
  );
  const covers = (pattern: string, name: string) =>
    pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : pattern === name;
  const published = packages.filter(({ manifest }) => manifest.private !== true);
  return toFindings(".changeset/config.json", "release", [
    [fixed.length === 1, `"fixed" must contain exactly one group`],
    ...published.map(({ manifest }): [boolean, string] => [
      fixed[0]?.some((pattern) => covers(pattern, manifest.name)) ?? false,
      `${manifest.name} is not in the fixed group`,
    ]),
  ]);
}

/** Statements that emit JavaScript. */
const runtimeKinds = new Set([
  ts.SyntaxKind.ClassDeclaration,
  ts.SyntaxKind.EnumDeclaration,
  ts.SyntaxKind.FunctionDeclaration,
  ts.SyntaxKind.VariableStatement,
  ts.SyntaxKind.ExpressionStatement,
]);

function inspectInterfaces(root: string): Finding[] {
  return listFiles(root, "packages/interfaces/src", (path) => path.endsWith(".ts")).flatMap(
    (path) => {
      const findings: Finding[] = [];
      const file = parse(path, readFileSync(join(root, path), "utf8"));
      walk(file, (node) => {
        if (!runtimeKinds.has(node.kind)) return;
        const line = file.getLineAndCharacterOfPosition(node.getStart(file)).line + 1;
        findings.push({
          where: `${path}:${line}`,
          rule: "types-only",
          message: "@octopii/interfaces may contain only types; move the code to another package",
        });
      });
      return findings;
    },
  );
}
