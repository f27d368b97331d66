/** Compares the API report of each published entry point with its declarations, or updates it. */
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { CompilerState, Extractor, ExtractorConfig } from "@microsoft/api-extractor";
import { createPatch } from "diff";
import { parseCommandLine } from "../shared/command-line.ts";
import { listFiles, writeFiles } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { listEntries, listPublicPackages } from "../shared/workspace.ts";
import { findUndisposableTypes } from "./find-undisposable-types.ts";
import { findUnnamedTypes } from "./find-unnamed-types.ts";

const { values } = parseCommandLine(
  `Usage: node tools/lint/api-reports.ts [--update]

Fails if a report in packages/NAME/api differs from the built declarations, if a function
returns a type that no entry point exports, or if a type with close() or return() cannot be held
with using.

  --update   write the reports instead`,
  { update: { type: "boolean" } },
);

const scratch = join(repositoryRoot, ".cache/api");

function configure(directory: string, name: string, declarations: string): ExtractorConfig {
  const compilerOptions = {
    target: "ES2023",
    module: "NodeNext",
    types: ["node"],
    strict: true,
    skipLibCheck: true,
  };
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(directory, "package.json"),
    configObject: {
      projectFolder: directory,
      mainEntryPointFilePath: declarations,
      newlineKind: "lf",
      compiler: { overrideTsconfig: { compilerOptions, files: [declarations] } },
      apiReport: {
        enabled: true,
        reportFileName: name,
        reportFolder: scratch,
        reportTempFolder: join(scratch, "temporary"),
        // A type that is reachable from an export is public, even if it has no exported name.
        includeForgottenExports: true,
      },
    },
  });
}

const entries = listPublicPackages(repositoryRoot).flatMap(({ path, directory, manifest }) =>
  listEntries(manifest)
    .filter(({ importable }) => importable)
    .map(({ specifier, file }) => {
      const name = specifier.replace("@octopii/", "").replaceAll("/", "-");
      const config = configure(directory, name, join(directory, file.replace(/\.js$/, ".d.ts")));
      return { name, path: `${path}/api/${name}.api.md`, config };
    }),
);
const entryFiles = entries.map(({ config }) => config.mainEntryPointFilePath);

/** Returns the text of each report, by its path in the repository. */
function createReports(): Map<string, string> {
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch, { recursive: true });
  // One program for all entry points is several times faster than one for each.
  let compilerState: CompilerState | undefined;
  const reports = new Map<string, string>();
  for (const { name, path, config } of entries) {
    compilerState ??= CompilerState.create(config, { additionalEntryPoints: entryFiles });
    const { succeeded } = Extractor.invoke(config, {
      compilerState,
      localBuild: true,
      messageCallback(message) {
        message.handled = message.logLevel !== "error";
      },
    });
    if (!succeeded) throw new Error(`API Extractor failed for ${path}. See the errors above.`);
    reports.set(path, readFileSync(join(scratch, `${name}.api.md`), "utf8"));
  }
  return reports;
}

const reports = createReports();
const committed = listFiles(repositoryRoot, "packages", (path) => path.endsWith(".api.md"));
for (const path of new Set([...reports.keys(), ...committed])) {
  const file = join(repositoryRoot, path);
  const before = committed.includes(path) ? readFileSync(file, "utf8") : "";
  const after = reports.get(path) ?? "";
  if (before === after) continue;
  if (values.update !== true) {
    console.error(
      `${createPatch(path, before, after)}${path} is stale. Run pnpm -C tools api:update.\n`,
    );
    process.exitCode = 1;
  } else if (after === "") rmSync(file);
  else writeFiles(repositoryRoot, [[path, after]]);
}

for (const { name, file, entry, path } of findUnnamedTypes(entryFiles)) {
  console.error(
    `A project with declaration: true cannot export the result of ${path} in ${entry}. Export the type ${name} of ${file}.`,
  );
  process.exitCode = 1;
}

// An entry point named `internal` serves only the other packages.
const publicFiles = entryFiles.filter((_, index) => !entries[index]?.name.endsWith("-internal"));
for (const finding of findUndisposableTypes(publicFiles)) {
  console.error(finding);
  process.exitCode = 1;
}
